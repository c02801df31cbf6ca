package consume

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
)

const (
	// SlowAfter is how long a call runs before operators can see it. Quicker calls cost no statement.
	SlowAfter = 3 * time.Second
	// shownCalls limits the calls that a report names.
	shownCalls = 5
)

// Calls describes the slow calls of a subscription in one process. Databases contain it as JSON.
type Calls struct {
	// Slow counts the calls that have run for [SlowAfter]. Overdue counts those of them that have not
	// returned in time.
	Slow    int `json:"slow"`
	Overdue int `json:"overdue,omitempty"`
	// Events counts the events of the slow calls of handlers that are not overdue.
	Events int `json:"events,omitempty"`
	// Newest is when the latest of the overdue calls began.
	Newest time.Time `json:"newest,omitzero"`
	// Oldest are the calls that have run longest.
	Oldest []RunningCall `json:"oldest"`
}

// RunningCall is a slow call. A batch has the name of its first event.
type RunningCall struct {
	Event   Example   `json:"event"`
	Since   time.Time `json:"since"`
	Watcher bool      `json:"watcher,omitempty"`
	Overdue bool      `json:"overdue,omitempty"`
}

// Running follows the calls of a subscription's handlers and watchers. The bus cannot stop a call that is
// overdue: its events wait, and it counts towards the concurrency.
type Running struct {
	changed            func()
	handlers, watchers atomic.Int64 // overdue calls
	spare              sync.Pool    // of *Timer whose calls were quick

	mu   sync.Mutex
	slow map[*Timer]struct{}
}

// Timed describes a call that begins.
type Timed struct {
	// First is the first of the call's events.
	First   *event.Envelope
	Events  int
	Watcher bool
	Began   time.Time
	// Limit is the time after which the call is overdue. Zero means never. It must be above [SlowAfter].
	Limit time.Duration
	// Report is called when the call becomes overdue.
	Report func(first *event.Envelope, events int)
	// Late, unless it is nil, is called with 1 at the same time, and with -1 when the call returns after all.
	Late func(n int)
}

// Timer belongs to one call. It fires when the call becomes slow, and again when it becomes overdue.
type Timer struct {
	of    *Running
	call  Timed
	timer *time.Timer
	fired atomic.Bool

	overdue, returned bool // under the lock of Running
}

// Begin follows a call. Call [Timer.Returned] when it has returned.
func (r *Running) Begin(call Timed) *Timer {
	if t, reused := r.spare.Get().(*Timer); reused {
		t.call = call
		t.timer.Reset(SlowAfter)
		return t
	}
	t := &Timer{of: r, call: call}
	r.mu.Lock() // fire needs the field
	defer r.mu.Unlock()
	t.timer = time.AfterFunc(SlowAfter, t.fire)
	return t
}

func (t *Timer) fire() {
	if t.advance() {
		t.call.Report(t.call.First, t.call.Events)
		t.late(1)
	}
	t.of.changed()
}

// advance makes the call slow, or a slow call overdue. It returns true in the second case.
func (t *Timer) advance() bool {
	r := t.of
	r.mu.Lock()
	defer r.mu.Unlock()
	if t.returned {
		return false
	}
	if t.fired.Swap(true) {
		t.overdue = true
		t.counter().Add(1)
		return true
	}
	if r.slow == nil {
		r.slow = make(map[*Timer]struct{})
	}
	r.slow[t] = struct{}{}
	if t.call.Limit > 0 {
		t.timer.Reset(t.call.Limit - time.Since(t.call.Began))
	}
	return false
}

// Returned ends the call.
func (t *Timer) Returned() {
	r := t.of
	if t.timer.Stop() && !t.fired.Load() {
		t.call = Timed{}
		r.spare.Put(t)
		return
	}
	r.mu.Lock()
	t.returned = true
	t.timer.Stop() // advance may have started it again
	delete(r.slow, t)
	overdue := t.overdue
	r.mu.Unlock()
	if overdue {
		t.counter().Add(-1)
		t.late(-1)
	}
}

func (t *Timer) late(n int) {
	if t.call.Late != nil {
		t.call.Late(n)
	}
}

func (t *Timer) counter() *atomic.Int64 {
	if t.call.Watcher {
		return &t.of.watchers
	}
	return &t.of.handlers
}

// Overdue returns the numbers of overdue calls.
func (r *Running) Overdue() (handlers, watchers int64) { return r.handlers.Load(), r.watchers.Load() }

// Calls describes the slow calls.
func (r *Running) Calls() (c Calls) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t := range r.slow {
		c.Slow++
		switch {
		case t.overdue:
			c.Overdue++
			if t.call.Began.After(c.Newest) {
				c.Newest = t.call.Began
			}
		case !t.call.Watcher:
			c.Events += t.call.Events
		}
		c.Oldest = append(c.Oldest, RunningCall{ExampleOf(t.call.First, nil), t.call.Began, t.call.Watcher, t.overdue})
	}
	slices.SortFunc(c.Oldest, func(a, b RunningCall) int { return a.Since.Compare(b.Since) })
	c.Oldest = c.Oldest[:min(len(c.Oldest), shownCalls)]
	return c
}

// has reports whether a slow call has this event.
func (r *Running) has(e Example) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t := range r.slow {
		if t.call.First.ID == e.ID && t.call.First.Source == e.Source {
			return true
		}
	}
	return false
}
