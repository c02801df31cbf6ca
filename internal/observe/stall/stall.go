// Package stall notices that some work has done nothing but fail for a while.
package stall

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// After is how long work must fail before it is stalled.
	After = 30 * time.Second
	// forget is longer than the longest pause between two tries, plus the time of one. If nothing has
	// failed for so long, the work has gone elsewhere, for example to another process.
	forget = time.Minute
	// hangShown is longer than a statement may hang, so statements that hang in a row are shown without a gap.
	hangShown = 20 * time.Second
)

// ErrStalled is wrapped by the error of [Watch.Err].
var ErrStalled = errors.New("stalled")

// Watch follows the tries of one kind of work. The zero value is ready, and safe for concurrent use.
type Watch struct{ failing, hung atomic.Pointer[failures] }

type failures struct {
	since, latest time.Time
	took          time.Duration // the latest try; the next one may take as long
	cause         error
}

// Failed notes the failure of a try that began at this time.
func (w *Watch) Failed(began time.Time, cause error) { w.note(began, cause, 0) }

// Waits is [Watch.Failed] for work that stands still during the pause before its next try.
func (w *Watch) Waits(cause error, pause time.Duration) { w.note(time.Now(), cause, pause) }

func (w *Watch) note(began time.Time, cause error, pause time.Duration) {
	for {
		old, next := w.failing.Load(), &failures{since: began, latest: time.Now().Add(pause), took: time.Since(began), cause: cause}
		if old != nil && began.Sub(old.latest) < forget {
			next.since = old.since
		}
		if w.failing.CompareAndSwap(old, next) {
			return
		}
	}
}

// Hung notes a try that has waited until its deadline. It is shown for a while even if other tries
// work, because the locks of a frozen process stop only some keys.
func (w *Watch) Hung(cause error) { w.Blocked(cause, 0) }

// Blocked is [Watch.Hung] for work that pauses between its tries. It is shown beyond the next one.
func (w *Watch) Blocked(cause error, pause time.Duration) {
	w.hung.Store(&failures{latest: time.Now().Add(pause), cause: cause})
}

// Worked ends the stall.
func (w *Watch) Worked() {
	if w.failing.Load() != nil { // the usual case writes no shared memory
		w.failing.Store(nil)
	}
}

// stalled returns the failures if they have lasted long enough, and otherwise nil.
func (w *Watch) stalled() *failures {
	if f := w.failing.Load(); f != nil && min(f.latest.Sub(f.since), time.Since(f.since)) >= After && time.Since(f.latest) <= max(forget, 2*f.took) {
		return f
	}
	return nil
}

// Since returns when the failures began if all work is stalled, and otherwise zero.
func (w *Watch) Since() time.Time {
	if f := w.stalled(); f != nil {
		return f.since
	}
	return time.Time{}
}

// Err returns the latest cause if the work is stalled, and otherwise nil.
func (w *Watch) Err() error {
	if f := w.stalled(); f != nil {
		return fmt.Errorf("%w for %v: %w", ErrStalled, time.Since(f.since).Round(time.Second), f.cause)
	}
	if f := w.hung.Load(); f != nil && time.Since(f.latest) < hangShown {
		return fmt.Errorf("partly %w: %w", ErrStalled, f.cause)
	}
	return nil
}
