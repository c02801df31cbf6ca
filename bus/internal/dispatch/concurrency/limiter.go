// Package concurrency limits how many handler calls of a subscription run at the same time.
//
// The limit is normally the configured concurrency. Deadlocks lower it temporarily, because
// PostgreSQL needs a second to detect each one, and meanwhile more calls queue up behind the locks.
// The response depends on the victim of the deadlock:
//
//	a single event           the limit is halved, and doubles again after every 10 quiet seconds
//	a batch                  batches are serialized: each runs only while no other call does
//	a batch that ran alone   batching is suspended
package concurrency

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/consume"
)

// A batch locks the rows of many events, so batches deadlock again much sooner than single events,
// and their restrictions last longer.
const (
	recoveryInterval = 10 * time.Second
	serializeFor     = 10 * time.Minute
	minSuspension    = 30 * time.Second
)

// Config configures a [Limiter]. All fields but Remedy are required.
type Config struct {
	// Max is the number of slots while there are no deadlocks.
	Max int
	// AfterWait is called when a caller that had to wait receives its slots. If it returns an error,
	// the slots are released and the caller receives the error.
	AfterWait func(context.Context) error
	// HasOverdue reports whether a call is still running after its timeout. A serialized batch does not
	// wait for such a call, and waits for others for at most OverdueAfter.
	HasOverdue   func() bool
	OverdueAfter time.Duration
	// Remedy replaces the default advice in the log message about a deadlock.
	Remedy string
	Log    *slog.Logger
}

// Limiter is a FIFO semaphore whose size adapts to deadlocks. It is safe for concurrent use.
type Limiter struct {
	config  Config
	ctx     context.Context
	size    int64        // config.Max
	limit   atomic.Int64 // the current number of slots; written under mu
	running atomic.Int64 // calls between Enter and Exit

	mu       sync.Mutex
	taken    int64
	waiters  []*waiter   // in order of arrival
	recovery *time.Timer // calls raiseLimit

	serializedUntil time.Time
	suspendedUntil  time.Time
	suspension      time.Duration // the length of the latest suspension
}

type waiter struct {
	slots int64
	ready chan struct{} // closed when the slots are granted
}

// New returns a limiter whose slots are all free. It stops adjusting its limit when ctx is canceled.
func New(ctx context.Context, config Config) *Limiter {
	l := &Limiter{config: config, ctx: ctx, size: int64(config.Max)}
	l.limit.Store(l.size)
	return l
}

// Acquire waits for one slot.
func (l *Limiter) Acquire(ctx context.Context) error { return l.acquire(ctx, 1) }

// AcquireBatch waits until a batch of the given size may run, and returns the number of slots to
// release afterwards: one, or all of them while batches are serialized.
func (l *Limiter) AcquireBatch(ctx context.Context, events int) (slots int64, err error) {
	if events == 1 {
		return 1, l.acquire(ctx, 1)
	}
	// A handler that never returns must not block all batches, so the wait for all slots is bounded.
	if serialized, _ := l.restrictions(); serialized && !l.config.HasOverdue() {
		bounded, cancel := context.WithTimeout(ctx, l.config.OverdueAfter)
		defer cancel()
		if err := l.acquire(bounded, l.size); !errors.Is(err, context.DeadlineExceeded) {
			return l.size, err
		}
	}
	return 1, l.acquire(ctx, 1)
}

// TryAcquire takes one slot if that is possible without waiting.
func (l *Limiter) TryAcquire() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiters) > 0 || !l.available(1) {
		return false
	}
	l.taken++
	return true
}

// Release returns slots to the limiter.
func (l *Limiter) Release(slots int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.taken -= slots
	l.grant()
}

func (l *Limiter) acquire(ctx context.Context, slots int64) error {
	w := l.enqueue(slots)
	if w == nil {
		return nil
	}
	select {
	case <-w.ready:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		l.cancel(w)
		return context.Cause(ctx)
	}
	if err := l.config.AfterWait(ctx); err != nil {
		l.Release(slots)
		return err
	}
	return nil
}

// enqueue adds a waiter. If the slots are available, it takes them instead and returns nil.
func (l *Limiter) enqueue(slots int64) *waiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiters) == 0 && l.available(slots) {
		l.taken += slots
		return nil
	}
	w := &waiter{slots: slots, ready: make(chan struct{})}
	l.waiters = append(l.waiters, w)
	return w
}

// cancel removes w from the queue, or releases its slots if they were granted in the meantime.
func (l *Limiter) cancel(w *waiter) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.waiters, w); i >= 0 {
		l.waiters = slices.Delete(l.waiters, i, i+1)
	} else {
		l.taken -= w.slots
	}
	l.grant()
}

// available reports whether the slots can be taken now. The caller holds the lock.
func (l *Limiter) available(slots int64) bool { return l.taken == 0 || l.taken+slots <= l.limit.Load() }

// grant passes free slots to the waiters. The caller holds the lock.
func (l *Limiter) grant() {
	for len(l.waiters) > 0 && l.available(l.waiters[0].slots) {
		l.taken += l.waiters[0].slots
		close(l.waiters[0].ready)
		l.waiters = l.waiters[1:]
	}
}

// Enter counts a call that has a slot and is about to run its handler. Unless it returns an error,
// the caller must call [Limiter.Exit].
//
// The limit may have dropped while the call was waiting for a database connection. If the call now
// exceeds the limit, Enter returns an error that postpones its events.
func (l *Limiter) Enter() error {
	if running, limit := l.running.Add(1), l.limit.Load(); running > limit && limit < l.size {
		l.Exit()
		return consume.Uncounted(consume.ErrPostponed)
	}
	return nil
}

// Exit ends a call that [Limiter.Enter] has counted.
func (l *Limiter) Exit() { l.running.Add(-1) }

// BatchingSuspended reports whether events must be handled one by one because of deadlocks.
func (l *Limiter) BatchingSuspended() bool {
	_, suspended := l.restrictions()
	return suspended
}

func (l *Limiter) restrictions() (serialized, suspended bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.serializedUntil.IsZero() {
		return false, false
	}
	now := time.Now()
	return now.Before(l.serializedUntil), now.Before(l.suspendedUntil)
}

// RecordDeadlock restricts concurrency after a call with this many events and slots has deadlocked.
func (l *Limiter) RecordDeadlock(events int, slots int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if events == 1 {
		l.halveLimit()
		return
	}
	now := time.Now()
	log := l.config.Log.With("remedy", cmp.Or(l.config.Remedy, "sort each batch by the rows that it changes"))
	if !now.Before(l.serializedUntil) {
		l.serializedUntil, l.suspension = now.Add(serializeFor), 0
		log.Warn("batches are deadlocking, handling one batch at a time", "for", serializeFor)
	}
	// If the batch ran alone, the other transaction belongs to another process or subscription, and
	// only single events can avoid it.
	if slots == l.size && !now.Before(l.suspendedUntil) {
		l.suspension = min(max(2*l.suspension, minSuspension), serializeFor)
		l.suspendedUntil, l.serializedUntil = now.Add(l.suspension), now.Add(l.suspension+serializeFor)
		log.Warn("batches are deadlocking, handling single events", "for", l.suspension)
	}
}

// halveLimit starts from the number of calls that were actually running, because the connection pool
// may allow fewer than the limit. The caller holds the lock.
func (l *Limiter) halveLimit() {
	if l.size == 1 {
		return
	}
	before := l.limit.Load()
	ran := min(before, l.running.Load()+1) // including the victim, which has already exited
	l.limit.Store(max(1, ran/2))
	if before == l.size {
		l.config.Log.Warn("handlers are deadlocking, reducing concurrency",
			"calls", l.limit.Load(), "remedy", cmp.Or(l.config.Remedy, "lock rows in a fixed order"))
	}
	if l.recovery == nil {
		l.recovery = time.AfterFunc(recoveryInterval, l.raiseLimit)
	} else {
		l.recovery.Reset(recoveryInterval)
	}
}

// raiseLimit doubles the limit. This also unblocks callers that wait behind a hanging handler.
func (l *Limiter) raiseLimit() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil || l.limit.Load() == l.size {
		return
	}
	l.limit.Store(min(2*l.limit.Load(), l.size))
	l.grant()
	if l.limit.Load() < l.size {
		l.recovery.Reset(recoveryInterval)
	} else {
		l.config.Log.Info("deadlocks have stopped, restoring full concurrency")
	}
}
