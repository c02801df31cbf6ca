package dispatch

import (
	"errors"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/recent"
)

// lockedLong is how long an event may be locked before Bus.Health shows it. A claim that waits for the
// lock gives up after the same time.
const lockedLong = 15 * time.Second

// locks remembers since when other transactions, for example of a frozen process, have had events.
type locks struct {
	mu    sync.Mutex
	since *recent.Map[consume.Key, time.Time]
}

func newLocks() *locks {
	const afterLastTry, events = time.Hour, 10_000
	return &locks{since: recent.New[consume.Key, time.Time](afterLastTry, events)}
}

// stays notes the error of a delivery, and reports whether its event has been locked for long.
func (l *locks) stays(k consume.Key, err error) bool {
	if err == nil { // the usual case takes no lock
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !errors.Is(err, consume.ErrLocked) {
		l.since.Delete(k)
		return false
	}
	since := time.Now()
	if first := l.since.Get(k); first != nil {
		since = *first
	}
	l.since.Put(k, since)
	return time.Since(since) >= lockedLong
}
