package inbox

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/dialect"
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

// slots is a FIFO semaphore that limits how many handlers use a pool of connections at once. It
// leaves some connections free: an outbox or a transport may share the pool, and slow handlers must
// not stop them. Connections that are occupied all the time do not count as free. Nil slots have no
// limit.
type slots struct {
	db     *sql.DB
	usable int // connections that are not left free

	mu      sync.Mutex
	running int             // handlers
	waiting []chan struct{} // one for each waiting handler; closed when the handler gets its slot
}

// newSlots returns the slots for db. Small pools and pools without a limit need none.
func newSlots(db *sql.DB) *slots {
	connections := db.Stats().MaxOpenConnections
	free := min(connections/4, 5)
	if free == 0 {
		return nil
	}
	return &slots{db: db, usable: connections - free}
}

// enter waits for a slot, and returns the function that gives it back. When ctx ends, the slot is
// also given back, because the transaction is then rolled back even if its handler continues.
func (s *slots) enter(ctx context.Context) (leave func()) {
	if s == nil {
		return func() {}
	}
	turn := make(chan struct{})
	s.mu.Lock()
	s.waiting = append(s.waiting, turn)
	s.admit()
	s.mu.Unlock()
	select {
	case <-turn:
	case <-ctx.Done():
	}
	stop := context.AfterFunc(ctx, func() { s.leave(turn) })
	return func() {
		if stop() {
			s.leave(turn)
		}
	}
}

// leave gives back the slot of a handler, or ends its waiting.
func (s *slots) leave(turn chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.waiting, turn); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	} else {
		s.running--
	}
	s.admit()
}

// admit gives free slots to waiting handlers, in the order in which they came. Two handlers may
// always run.
func (s *slots) admit() {
	most := max(2, s.usable-dialect.KeptConns(s.db))
	for len(s.waiting) > 0 && s.running < most {
		close(s.waiting[0])
		s.waiting = s.waiting[1:]
		s.running++
	}
}
