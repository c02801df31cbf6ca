// Package incident finds out why messages do not flow. A [Watch] notices that a limit has stopped a
// partition. A [Board] collects the stalls, losses and disorders of a transport.
package incident

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// after is how long a partition may make no progress.
	after = 3 * time.Second
	// afterIfBusy replaces after at read_ahead, if no worker is idle. That limit may leave a partition so few
	// messages that all of them wait for a worker for some time.
	afterIfBusy = time.Minute
	// logInterval is how often a partition may log that it has stopped. If several messages stay
	// unfinished, it stops again after each of them.
	logInterval = 10 * time.Minute
)

// State describes a partition.
type State struct {
	Oldest int64 // position of the oldest unfinished message
	// These are the limits that keep the partition from reading. Zero means that a limit does not.
	MaxGap, MaxWaiting, ReadAhead int
	// Busy is true if the subscription has no idle worker.
	Busy bool
}

// Stop says why a partition has stopped.
type Stop struct {
	Oldest int64
	Limit  string // its key in the configuration
	Value  int
}

// Remedy says what an operator can do.
func (s Stop) Remedy() string {
	return "find out why this message is not finished, or raise " + s.Limit
}

// Reason describes the stop. unit is the transport's word for a position.
func (s Stop) Reason(unit string) string {
	return fmt.Sprintf("the message at %s %d is unfinished and %s is %d: %s", unit, s.Oldest, s.Limit, s.Value, s.Remedy())
}

// Watch observes one partition. A partition also reaches its limits while it works through a
// backlog, so it counts as stopped only if it makes no progress.
//
// The zero value is ready, and it is safe for concurrent use.
type Watch struct {
	failing atomic.Pointer[time.Time] // of the first nack since the last ack

	mu     sync.Mutex
	oldest int64
	since  time.Time // when Check first saw oldest at max_gap
	logged time.Time
}

// Acked notes that a message is finished.
func (w *Watch) Acked() {
	if w.failing.Load() != nil {
		w.failing.Store(nil)
	}
}

// Nacked notes that a message must be delivered again.
func (w *Watch) Nacked() { w.failing.CompareAndSwap(nil, new(time.Now())) }

// Check reports whether the partition has stopped. Call it regularly.
//
// At max_gap only the oldest message makes room, and at max_waiting or read_ahead any message does. There a
// nack is also required, because the messages may only wait for workers that are busy with other partitions.
func (w *Watch) Check(s State) (stop Stop, stopped bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case s.MaxGap == 0:
		w.since = time.Time{}
	case w.since.IsZero() || s.Oldest != w.oldest:
		w.oldest, w.since = s.Oldest, time.Now()
	case time.Since(w.since) >= after:
		return Stop{s.Oldest, "max_gap", s.MaxGap}, true
	}
	switch since := w.failing.Load(); {
	case since == nil || time.Since(*since) < after:
	case s.MaxWaiting > 0:
		return Stop{s.Oldest, "max_waiting", s.MaxWaiting}, true
	case s.ReadAhead > 0 && (!s.Busy || time.Since(*since) >= afterIfBusy):
		return Stop{s.Oldest, "read_ahead", s.ReadAhead}, true
	}
	return Stop{}, false
}

// MayLog reports whether a stop should be logged now.
func (w *Watch) MayLog() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.logged) < logInterval {
		return false
	}
	w.logged = time.Now()
	return true
}
