package consume

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/event"
)

// Waiting is what the inbox stores with an event that waits for its next attempt. Databases contain
// it as JSON, so the names must not change.
type Waiting struct {
	// Attempts and Failures are those that count, since the last redrive. Began is when the first one began.
	Attempts int             `json:"attempts,omitempty"`
	Failures []event.Failure `json:"failures,omitempty"`
	Began    time.Time       `json:"began,omitzero"`
	// Last is the latest failure. It may have cost no attempt.
	Last event.Failure `json:"last,omitzero"`
	Due  time.Time     `json:"due,omitzero"`
	// BySchedule is true if the retry schedule has chosen Due, and not the handler.
	BySchedule bool `json:"by_schedule,omitempty"`
	// Unavailable is true if the handler has said that a system is unavailable.
	Unavailable bool `json:"unavailable,omitempty"`
	// Since is the time of the first failure, if Last is a later one. Failures that cost no attempt count
	// here. A delay that the handler has asked for resets it.
	Since time.Time `json:"since,omitzero"`

	// Handler and Holds are what a dead letter of the subscription would have.
	Handler string `json:"handler,omitempty"`
	Holds   bool   `json:"holds,omitempty"`
	// Unordered is true if the transport keeps no order.
	// Old rows may also have the names yields, final, passes, spent and empty, so no new field may get them.
	Unordered bool `json:"unordered,omitempty"`
	// Hurried is not zero if an operator has asked for an attempt. Each request has its own number.
	Hurried int64 `json:"hurried,omitempty"`
}

// Failed reports whether w describes a failure. w may be nil.
func (w *Waiting) Failed() bool { return w != nil && w.Last.Class != "" }

// Alone reports whether the other events of the key go on while this one waits. w may be nil.
func (w *Waiting) Alone() bool { return w != nil && w.Unordered }

// Hurry returns Hurried, or zero if w is nil.
func (w *Waiting) Hurry() int64 {
	if w == nil {
		return 0
	}
	return w.Hurried
}

// Waiting describes the event after the attempt has ended with v.
func (a *Attempt) Waiting(ctx context.Context, v Verdict) *Waiting {
	w := &Waiting{Attempts: a.Number, Last: failure(ctx, a.Number, v.Cause), Due: time.Now().Add(v.Delay).UTC()}
	asked, _ := event.Delay(v.Cause)
	w.BySchedule, w.Unavailable = asked == 0, errors.Is(v.Cause, event.ErrUnavailable)
	if !v.Counts {
		w.Attempts--
	}
	w.Began, w.Failures = a.history(ctx)
	return w
}

// parkedAttempts returns the attempts that the inbox has stored with the event of a replay.
func parkedAttempts(ctx context.Context) int {
	if s := From(ctx); s != nil && s.Parked.Waiting != nil {
		return s.Parked.Waiting.Attempts
	}
	return 0
}

// forgetBeforeRedrive deletes a count in memory that is older than the event's latest redrive. It is
// left if another process or an operator has written the dead letter.
func (c *Counter) forgetBeforeRedrive(ctx context.Context, k countKey, p *Parked) {
	if !c.store.inMemory || p.Revision == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.revisions.Get(k); known == nil || *known != p.Revision {
		c.revisions.Put(k, p.Revision)
		_ = c.store.forget(ctx, k) // it cannot fail in memory
	}
}

// countOn counts an attempt. It also adds the attempts of a parked event that the store lacks: another
// process has made them, or a copy from the broker has deleted the count.
func (c *Counter) countOn(ctx context.Context, a *Attempt) (int, error) {
	s := From(ctx)
	if s == nil {
		return c.count(ctx, a)
	}
	c.forgetBeforeRedrive(ctx, c.keyOf(a), &s.Parked)
	n, err := c.count(ctx, a)
	w := s.Parked.Waiting
	if err != nil || w == nil || n > w.Attempts {
		return n, err
	}
	a.Past = nil
	for _, f := range w.Failures {
		if f.Attempt >= n && c.store.failed != nil {
			_ = c.store.failed(ctx, c.keyOf(a), f) // only the dead letter needs it
		}
	}
	for missing := w.Attempts + 1 - n; missing > 0 && err == nil; missing-- {
		n, err = c.store.begin(ctx, c.keyOf(a))
	}
	return max(n, w.Attempts+1), err // the count may have been deleted again meanwhile
}
