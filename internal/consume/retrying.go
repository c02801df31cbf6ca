package consume

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/event"
)

const (
	// maxRetrying limits the events that a [Retrying] remembers.
	maxRetrying = 1000
	// retryGrace is how long an event is remembered after its next attempt was due, unless that attempt
	// runs here. Another process may have made it.
	retryGrace = time.Minute
)

// Failing is an event whose latest attempt has failed.
type Failing struct {
	Example

	Type, Class string
	Unavailable bool      // the handler has said that a system is unavailable
	Repeated    bool      // it has failed more than once
	First, Last time.Time // of its failures

	due time.Time
}

// Retrying has the failing events of a subscription that wait on the broker. The inbox has no row for
// them, and during an outage all events wait there. It is safe for concurrent use.
type Retrying struct {
	size atomic.Int64 // of all, so that a healthy delivery takes no lock

	mu  sync.Mutex
	all map[[2]string]Failing // by source and id
}

// Note notes the verdict about an attempt after which the event returns to the broker. A delay that the
// handler has asked for is not a failure.
func (r *Retrying) Note(env *event.Envelope, v Verdict) {
	if v.Action == Release || !v.FromHandler() {
		return
	}
	if delay, _ := event.Delay(v.Cause); delay > 0 {
		r.Forget(env.Source, env.ID)
		return
	}
	now, id := time.Now(), [2]string{env.Source, env.ID}
	f := Failing{
		Example: ExampleOf(env, v.Cause), Type: env.Type, Class: event.Class(v.Cause), Unavailable: errors.Is(v.Cause, event.ErrUnavailable),
		First: now, Last: now, due: now.Add(v.Delay),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if before, known := r.all[id]; known {
		f.Repeated, f.First = true, before.First
	} else if len(r.all) == maxRetrying {
		return
	}
	if r.all == nil {
		r.all = make(map[[2]string]Failing)
	}
	r.all[id] = f
	r.size.Store(int64(len(r.all)))
}

// FailedSince returns the time of an event's first failure, or zero if it has not failed before. stored is
// what the inbox has about the event, and may be nil.
func (r *Retrying) FailedSince(k Key, stored *Waiting) time.Time {
	if stored.Failed() && stored.BySchedule {
		return cmp.Or(stored.Since, stored.Last.Time)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[[2]string{k.Source, k.ID}].First.UTC()
}

// Forget drops an event that is done, or that the inbox has stored.
func (r *Retrying) Forget(source, id string) {
	if r.size.Load() == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.all, [2]string{source, id})
	r.size.Store(int64(len(r.all)))
}

// events returns the failing events. more is true if further ones fail, or are not tried during an outage.
// runs reports whether an event's next attempt runs.
func (r *Retrying) events(outage bool, runs func(Example) bool) (_ []Failing, more bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !outage { // otherwise an event may wait for its next attempt for hours
		maps.DeleteFunc(r.all, func(_ [2]string, f Failing) bool { return time.Since(f.due) > retryGrace && !runs(f.Example) })
		r.size.Store(int64(len(r.all)))
	}
	return slices.Collect(maps.Values(r.all)), outage || len(r.all) == maxRetrying
}
