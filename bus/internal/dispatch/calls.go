package dispatch

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/consume"
)

// calls decides how many handler calls of a subscription run at the same time. Normally this is the
// concurrency. Deadlocks lower it for a while, because PostgreSQL needs a second to notice each one,
// and meanwhile more calls queue up behind the locks. What has lost the deadlock decides the step:
//
//	a single event            half as many calls run; the number doubles again after each calmFor
//	a batch                   a batch runs only while no other call does
//	a batch that ran alone    no batches are made
type calls struct {
	c       *consumer
	limit   atomic.Int64 // of places; it changes under mu
	running atomic.Int64 // calls that are inside their handler

	mu      sync.Mutex
	taken   int64
	waiting []*caller   // in the order of arrival
	calm    *time.Timer // raises limit

	serialUntil time.Time // until then, a batch runs only while no other call does
	aloneUntil  time.Time // until then, no batches are made
	aloneFor    time.Duration
}

// caller waits for one place, or for all of them.
type caller struct {
	places   int64
	admitted chan struct{}
}

// These times keep the seconds that deadlocks cost rare. A batch locks the rows of many events, so
// batches deadlock again much sooner than single events.
const (
	calmFor   = 10 * time.Second
	serialFor = 10 * time.Minute
	aloneMin  = 30 * time.Second
)

func newCalls(c *consumer) *calls {
	l := &calls{c: c}
	l.limit.Store(l.all())
	return l
}

// all returns the number of places without deadlocks.
func (l *calls) all() int64 { return int64(l.c.Settings.Concurrency) }

// enter waits until the handler may be called for so many events. It returns how many places the call
// occupies. A handler that never returns must not stop all batches, so a batch waits for the end of all
// other calls only until these are overdue.
func (l *calls) enter(ctx context.Context, events int) (places int64, err error) {
	if events == 1 {
		return 1, l.occupy(ctx, 1)
	}
	overdue, _ := l.c.monitor.Running.Overdue()
	if serial, _ := l.restrictions(); serial && overdue == 0 {
		limited, cancel := context.WithTimeout(ctx, l.c.overdueAfter())
		defer cancel()
		if err := l.occupy(limited, l.all()); !errors.Is(err, context.DeadlineExceeded) {
			return l.all(), err
		}
	}
	return 1, l.occupy(ctx, 1)
}

// occupy waits until so many places are free. If it had to wait, and the subscription was paused
// meanwhile, the events return to the broker.
func (l *calls) occupy(ctx context.Context, places int64) error {
	w := l.queue(places)
	if w == nil {
		return nil
	}
	select {
	case <-w.admitted:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		l.withdraw(w)
		return context.Cause(ctx)
	}
	if l.c.WhyPaused(ctx) != nil {
		l.leave(places)
		return errPostponed
	}
	return nil
}

// queue takes the places and returns nil if they are free.
func (l *calls) queue(places int64) *caller {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) == 0 && l.free(places) {
		l.taken += places
		return nil
	}
	w := &caller{places: places, admitted: make(chan struct{})}
	l.waiting = append(l.waiting, w)
	return w
}

// borrow takes one place if it is free.
func (l *calls) borrow() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) > 0 || !l.free(1) {
		return false
	}
	l.taken++
	return true
}

func (l *calls) free(places int64) bool { return l.taken == 0 || l.taken+places <= l.limit.Load() }

// withdraw ends the waiting of w, or gives its places back.
func (l *calls) withdraw(w *caller) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.waiting, w); i >= 0 {
		l.waiting = slices.Delete(l.waiting, i, i+1)
	} else {
		l.taken -= w.places
	}
	l.admit()
}

func (l *calls) leave(places int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken -= places
	l.admit()
}

// admit gives free places to waiting callers. The caller holds the lock.
func (l *calls) admit() {
	for len(l.waiting) > 0 && l.free(l.waiting[0].places) {
		l.taken += l.waiting[0].places
		close(l.waiting[0].admitted)
		l.waiting = l.waiting[1:]
	}
}

// begin counts a call that is about to enter its handler. A call may have got its place before a
// deadlock, and then waited for a connection. If it is one too many now, its events return to the broker.
func (l *calls) begin() error {
	if running, limit := l.running.Add(1), l.limit.Load(); running > limit && limit < l.all() {
		l.end()
		return consume.Uncounted(errPostponed)
	}
	return nil
}

func (l *calls) end() { l.running.Add(-1) }

func (l *calls) restrictions() (serial, alone bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.serialUntil.IsZero() {
		return false, false
	}
	now := time.Now()
	return now.Before(l.serialUntil), now.Before(l.aloneUntil)
}

// deadlocked notes that a call for so many events, which occupied so many places, has lost a deadlock.
func (l *calls) deadlocked(events int, places int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if events == 1 {
		l.slowDown()
		return
	}
	now, log := time.Now(), l.log().With("remedy", l.remedy("sort each batch by the rows that it changes"))
	if !now.Before(l.serialUntil) {
		l.serialUntil, l.aloneFor = now.Add(serialFor), 0
		log.Warn("batches are deadlocking, handling one batch at a time", "for", serialFor)
	}
	// If the batch was the only call, the other side is in another process or subscription, and only
	// single events avoid it.
	if places == l.all() && !now.Before(l.aloneUntil) {
		l.aloneFor = min(max(2*l.aloneFor, aloneMin), serialFor)
		l.aloneUntil, l.serialUntil = now.Add(l.aloneFor), now.Add(l.aloneFor+serialFor)
		log.Warn("batches are deadlocking, handling single events", "for", l.aloneFor)
	}
}

// remedy returns the advice against deadlocks. That of a handler replaces the usual one.
func (l *calls) remedy(usual string) string {
	for _, h := range l.c.Handlers {
		if h != nil && h.DeadlockRemedy != "" {
			return h.DeadlockRemedy
		}
	}
	return usual
}

// slowDown halves the number of calls that really ran, because the pool may allow fewer than the limit.
func (l *calls) slowDown() {
	if l.all() == 1 {
		return
	}
	before := l.limit.Load()
	ran := min(before, l.running.Load()+1) // with the call that has lost
	l.limit.Store(max(1, ran/2))
	if before == l.all() {
		l.log().Warn("handlers are deadlocking, reducing concurrency", "calls", l.limit.Load(), "remedy", l.remedy("lock rows in a fixed order"))
	}
	if l.calm == nil {
		l.calm = time.AfterFunc(calmFor, l.speedUp)
	} else {
		l.calm.Reset(calmFor)
	}
}

// speedUp doubles the limit. It also ends the wait behind a handler that never returns.
func (l *calls) speedUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.c.host.live.Err() != nil || l.limit.Load() == l.all() {
		return
	}
	l.limit.Store(min(2*l.limit.Load(), l.all()))
	l.admit()
	if l.limit.Load() < l.all() {
		l.calm.Reset(calmFor)
	} else {
		l.log().Info("deadlocks have stopped, restoring full concurrency")
	}
}

func (l *calls) log() *slog.Logger {
	return l.c.log.With("topic", l.c.Topic.Name(), "group", l.c.Group)
}
