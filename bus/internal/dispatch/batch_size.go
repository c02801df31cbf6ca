package dispatch

import (
	"sync/atomic"
	"time"
)

// [Each] calls a handler for one event after the other. So a batch of it saves transactions, but also
// runs in sequence what could run in parallel. This file weighs the two by their measured times. Other
// batch handlers may need the same time for any number of events, so their batches keep their size.

const (
	// workShare is how much longer the calls of a batch take than the rest of its transaction. A larger
	// batch could save only a tenth.
	workShare = 10
	// leastWork is the time that the calls of a batch may always take.
	leastWork = 5 * time.Millisecond
	// backlogParts is into how many parts a full batch is divided in a backlog. The broker then delivers
	// an event only when another one ends. So a few full batches would use only a few connections, while
	// each of their calls waits for the network.
	backlogParts = 4
)

// stopwatch adds up the calls of [Each] in one transaction.
type stopwatch struct{ calls, spent atomic.Int64 }

// add notes a call that has just returned. w may be nil.
func (w *stopwatch) add(began time.Time) {
	if w != nil {
		w.calls.Add(1)
		w.spent.Add(int64(time.Since(began)))
	}
}

// times are the moving averages of a gatherer. Both are zero unless its handler uses [Each].
type times struct {
	call time.Duration // for one event
	rest time.Duration // of a transaction without its calls
}

// learn adds a transaction that has committed.
func (t *times) learn(w *stopwatch, whole time.Duration) {
	calls, spent := time.Duration(w.calls.Load()), time.Duration(w.spent.Load())
	if calls == 0 {
		return
	}
	now := times{call: spent / calls, rest: max(whole-spent, 0)}
	if *t == (times{}) {
		*t = now
	}
	t.call += (now.call - t.call) / 4
	t.rest += (now.rest - t.rest) / 4
}

// slow reports whether sharing a transaction gains less than a call costs. A free call is then better
// than a full batch.
func (t *times) slow() bool { return t.call > max(t.rest, leastWork/workShare) }

// size returns at how many events a batch is full. events is the number of those that wait or run.
func (t *times) size(s *Settings, events int) int {
	if t.call == 0 {
		return s.BatchSize
	}
	n := int(max(workShare*t.rest, leastWork) / t.call)
	switch share := events / s.Concurrency; {
	case t.slow(): // leave events for all concurrent calls
		n = min(n, share)
	case events >= busy*s.BatchSize:
		n = min(n, max(share, s.BatchSize/backlogParts))
	}
	return min(max(n, 1), s.BatchSize)
}
