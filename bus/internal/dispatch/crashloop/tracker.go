// Package crashloop finds an event that crashes the process, for example by exhausting its memory, so
// that the event can be dead-lettered without harming others.
//
// A row that is written before a handler call and deleted after it survives a crash. Each event that
// was in flight then has one more crash on record. With durable attempts, the attempt count is such
// a row, and a crash counts as a failed attempt. Otherwise, the row is a mark, and these rules apply:
//
//  1. Marks are expensive, so calls are marked only for a while after a second crash, and only for
//     events that are older than that crash.
//  2. A crash does not count toward the retry limit, so it cannot dead-letter an innocent event that
//     is on its last attempt.
//  3. An event with four crashes is dead-lettered. Its last call runs while no other call does.
//
// In both modes, an event with two crashes is a suspect. A process handles one suspect at a time.
//
// Read the files in this order:
//
//	tracker.go    the steps of one attempt: ReadMarks, Isolate and Mark
//	isolation.go  runs suspects apart from other events
//	detector.go   detects that a process has crashed
package crashloop

import (
	"context"
	"fmt"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

const (
	suspectAfter = 2 // crashes
	maxCrashes   = 4
)

var errCrashLoop = event.Disclose(fmt.Errorf("bus: the process has crashed %d times while it handled this event", maxCrashes))

// IsSuspect reports whether an event with this many crashes must be isolated.
func IsSuspect(crashes int) bool { return crashes >= suspectAfter }

// Config configures a [Tracker].
type Config struct {
	// Isolation is shared by all subscriptions of the process.
	Isolation *Isolation
	// InFlight is the maximum number of concurrent deliveries of the subscription.
	InFlight int
	// OverdueAfter limits how long a suspect keeps other suspects waiting.
	OverdueAfter time.Duration
	// Detector and Marks are both nil if the subscription does not mark calls.
	Detector *Detector
	Marks    *consume.Counter
}

// Tracker tracks the crashes of one subscription's events. It is safe for concurrent use.
type Tracker struct {
	config   Config
	running  context.Context
	suspects chan struct{} // a semaphore for the suspects that are waiting for their turn
}

// NewTracker returns a tracker. running must be canceled when shutdown begins.
func NewTracker(running context.Context, config Config) *Tracker {
	// Most workers must remain available for other events.
	mayWait := min(max(config.InFlight/4, 1), config.InFlight-1)
	return &Tracker{config: config, running: running, suspects: make(chan struct{}, mayWait)}
}

// Call is the tracker's state for one attempt. The zero value is ready to use.
type Call struct {
	marks        *consume.Attempt // nil if the call needs no mark
	endTurn      func()           // set while the call is the suspect whose turn it is
	leaveBarrier func()           // set once the call has passed the barrier
	endMark      func(done bool)  // set once the call is marked
}

// MarksCalls reports whether the subscription uses marks. If not, ReadMarks and Mark do nothing.
func (t *Tracker) MarksCalls() bool { return t.config.Detector != nil }

// ReadMarks sets a.Crashes if the event, which was recorded at the given time, may have caused a
// recent crash. Otherwise, it sends no statement.
func (t *Tracker) ReadMarks(ctx context.Context, c *Call, a *consume.Attempt, recorded time.Time) error {
	if !t.MarksCalls() || a.Key.ID == "" {
		return nil
	}
	if err := t.config.Detector.awaitRegistration(ctx); err != nil {
		return err
	}
	if !t.config.Detector.mayHaveCausedCrash(recorded) {
		return nil
	}
	marks := &consume.Attempt{Key: a.Key}
	err := t.config.Marks.Peek(ctx, marks)
	if marks.Peeked() {
		c.marks, a.Crashes = marks, marks.Crashes
	}
	return err
}

// Isolate waits until an event with this many crashes may run. A suspect waits for other suspects,
// an event's last call waits for all other calls, and every call waits for such a last call. The
// caller must call [Call.EndIsolation], even after an error.
func (t *Tracker) Isolate(ctx context.Context, c *Call, crashes int) (err error) {
	isolation := t.config.Isolation
	if IsSuspect(crashes) {
		if c.endTurn, err = isolation.takeTurn(ctx, t.suspects, t.config.OverdueAfter); err != nil {
			return consume.Uncounted(err)
		}
	}
	if c.marks != nil && c.marks.Crashes == maxCrashes-1 {
		c.leaveBarrier, err = isolation.enterExclusive(ctx)
	} else {
		c.leaveBarrier, err = isolation.enterShared(ctx)
	}
	if err != nil {
		return consume.Uncounted(err)
	}
	return nil
}

// EndIsolation releases what [Tracker.Isolate] has acquired.
func (c *Call) EndIsolation() {
	if c.leaveBarrier != nil {
		c.leaveBarrier()
	}
	if c.endTurn != nil {
		c.endTurn()
	}
}

// Mark records that the call begins, if ReadMarks has found that it needs a mark. It returns a
// [consume.ExhaustedError] if the event has crashed too often. After an error, the handler must not
// be called. The caller must call [Call.Unmark], even after an error.
func (t *Tracker) Mark(ctx context.Context, c *Call) error {
	if c.marks == nil {
		return nil
	}
	marks, key := t.config.Marks, c.marks.Key
	if err := marks.Mark(ctx, c.marks); err != nil {
		return err
	}
	// An orchestrator may kill a process that is slow to shut down. The event is not the cause of
	// that, so the mark is removed as soon as shutdown begins.
	unmarked := make(chan struct{})
	stop := context.AfterFunc(t.running, func() {
		defer close(unmarked)
		marks.Unmark(ctx, key)
	})
	c.endMark = func(done bool) {
		switch marked := stop(); {
		case !marked:
			<-unmarked
		case !done:
			marks.Unmark(ctx, key)
		}
		if done {
			marks.Forget(ctx, key)
		}
	}
	if c.marks.Crashes >= maxCrashes {
		return &consume.ExhaustedError{Attempts: c.marks.Crashes, Err: errCrashLoop}
	}
	return nil
}

// Unmark records that the process has survived the call. If done is true, the event will not be
// attempted again, and its earlier crashes are deleted too.
func (c *Call) Unmark(done bool) {
	if c.endMark != nil {
		c.endMark(done)
	}
}
