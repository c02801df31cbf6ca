package inbox

import (
	"context"
	"sync"
	"time"
)

// queuePatience limits how long a transaction waits in the queue. After that it waits for the
// database's lock instead.
const queuePatience = time.Second

// queue lets the transactions of handlers begin one after the other on SQLite, which has one writer
// at a time. Without the queue a waiting transaction sleeps and tries again at growing intervals,
// while the database may be idle. The queue only saves time: a transaction that has waited for
// queuePatience continues and waits for SQLite's lock. A nil queue does not wait.
type queue chan struct{}

// enter waits for a turn, and returns the function that ends it. The turn also ends with ctx,
// because the transaction is then rolled back even if its handler continues.
func (q queue) enter(ctx context.Context) (leave func()) {
	if q == nil {
		return func() {}
	}
	select {
	case q <- struct{}{}:
	default:
		select {
		case q <- struct{}{}:
		case <-time.After(queuePatience):
			return func() {}
		case <-ctx.Done():
			return func() {}
		}
	}
	once := sync.OnceFunc(func() { <-q })
	stop := context.AfterFunc(ctx, once)
	return func() { stop(); once() }
}
