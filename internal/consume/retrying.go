package consume

import (
	"cmp"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

const (
	// maxRetrying limits the events that a [Retrying] remembers.
	maxRetrying = 1000
	// retryGrace is how long an event is remembered after its next attempt was due. That attempt may
	// take long, or another process may have made it.
	retryGrace = time.Minute
)

// Failing is an event whose latest attempt has failed.
type Failing struct {
	Type, Class, Reason string
	Repeated            bool      // it has failed more than once
	First, Last         time.Time // of its failures

	due time.Time
}

// Retrying has the failing events of a subscription that wait on the broker. The inbox has no row for
// them, and during an outage all events wait there. It is safe for concurrent use.
type Retrying struct {
	inOutage func() bool
	began    chan struct{}
	size     atomic.Int64 // of events, so that a healthy delivery takes no lock

	mu     sync.Mutex
	events map[Key]Failing
}

// NewRetrying returns an empty Retrying. inOutage reports whether the subscription tries only single events.
func NewRetrying(inOutage func() bool) *Retrying {
	return &Retrying{inOutage: inOutage, began: make(chan struct{}, 1), events: make(map[Key]Failing)}
}

// Began has an element after a failure.
func (r *Retrying) Began() <-chan struct{} { return r.began }

// Note notes the verdict about an attempt after which the event returns to the broker. A delay that the
// handler has asked for is not a failure.
func (r *Retrying) Note(k Key, eventType string, v Verdict) {
	if v.Action == Release || !v.FromHandler() {
		return
	}
	if delay, _ := event.Delay(v.Cause); delay > 0 {
		r.Forget(k)
		return
	}
	now := time.Now()
	f := Failing{Type: eventType, Class: event.Class(v.Cause), Reason: errtext.Clean(v.Cause), First: now, Last: now, due: now.Add(v.Delay)}
	r.mu.Lock()
	defer r.mu.Unlock()
	if before, known := r.events[k]; known {
		f.Repeated, f.First = true, before.First
	} else if len(r.events) == maxRetrying {
		return
	}
	r.events[k] = f
	r.size.Store(int64(len(r.events)))
	select {
	case r.began <- struct{}{}:
	default:
	}
}

// FailedSince returns the time of an event's first failure, or zero if it has not failed before. stored is
// what the inbox has about the event, and may be nil.
func (r *Retrying) FailedSince(k Key, stored *Waiting) time.Time {
	if stored.Failed() && stored.BySchedule {
		return cmp.Or(stored.Since, stored.Last.Time)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.events[k].First.UTC()
}

// Empty reports whether r has no event.
func (r *Retrying) Empty() bool { return r.size.Load() == 0 }

// Forget drops an event that is done, or that the inbox has stored.
func (r *Retrying) Forget(k Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.events, k)
	r.size.Store(int64(len(r.events)))
}

// Events returns the failing events. more is true if further ones fail, or are not tried during an outage.
func (r *Retrying) Events() (all []Failing, more bool) {
	outage := r.inOutage()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !outage { // otherwise an event may wait for its next attempt for hours
		maps.DeleteFunc(r.events, func(_ Key, f Failing) bool { return time.Since(f.due) > retryGrace })
		r.size.Store(int64(len(r.events)))
	}
	for _, f := range r.events {
		all = append(all, f)
	}
	return all, outage || len(all) == maxRetrying
}
