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
//  3. An event with a crash is a suspect. A subscription handles one suspect at a time, those with
//     fewer crashes first, until one survives. It then releases the others to run concurrently.
//  4. A crash during a released call suggests that an event is the cause, because the process was
//     able to handle another one. The events of those calls are not released again.
//  5. An event with four crashes is dead-lettered. Its last call runs while no other call does.
//
// For example, a memory limit kills every process while 40 events are in flight. All of them get one
// crash, and each further crash adds to only one of them. Once the limit is raised, the first suspect
// survives, and the other 39 run together. If one of those then crashes the process, they run one
// at a time, so only that event reaches four crashes.
//
// With durable attempts, a process handles events with two crashes one at a time, and releases none.
//
// Read the files in this order:
//
//	tracker.go    the steps of one attempt: ReadMarks, Isolate and Mark
//	probation.go  runs a subscription's suspects one at a time until one survives
//	isolation.go  runs the remaining suspects apart from other events
//	turn.go       the lock for both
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
	serialAfter = 2 // crashes, after which an event takes the turn of the whole process
	maxCrashes  = 4
	// releasedSuffix extends the topic in the key of a second mark, which only released calls write.
	releasedSuffix = "/released"
)

var errCrashLoop = event.Disclose(fmt.Errorf("bus: the process has crashed %d times while it handled this event", maxCrashes))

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
	config    Config
	running   context.Context
	waiting   queue
	probation *probation
}

// NewTracker returns a tracker. running must be canceled when shutdown begins.
func NewTracker(running context.Context, config Config) *Tracker {
	// Most workers must remain available for other events.
	mayWait := min(max(config.InFlight/4, 1), config.InFlight-1)
	return &Tracker{config: config, running: running, waiting: make(queue, mayWait), probation: newProbation()}
}

// Call is the tracker's state for one attempt. The zero value is ready to use.
type Call struct {
	marks      *consume.Attempt // nil if the call needs no mark
	releasable bool             // the event is a suspect that may run concurrently after the probation
	released   bool             // it does

	endProbe     func()                    // set while the call has the subscription's turn
	endTurn      func()                    // set while it has the turn of the process
	leaveBarrier func()                    // set once the call has passed the barrier
	endMark      func(survived, done bool) // set once the call is marked
}

// Apart reports whether an event with this many crashes is isolated, and so must not join a batch.
func (c *Call) Apart(crashes int) bool {
	if c.marks == nil {
		return crashes >= serialAfter
	}
	return crashes > 0 && !c.released
}

func releasedMark(k consume.Key) *consume.Attempt {
	k.Topic += releasedSuffix
	return &consume.Attempt{Key: k}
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
	if err := t.config.Marks.Peek(ctx, marks); !marks.Peeked() {
		return err
	}
	released := releasedMark(a.Key)
	if marks.Crashes >= serialAfter { // a released call follows at least one crash
		if err := t.config.Marks.Peek(ctx, released); err != nil {
			return err
		}
	}
	c.marks, a.Crashes = marks, marks.Crashes
	c.releasable = marks.Crashes > 0 && marks.Crashes < maxCrashes-1 && released.Crashes == 0
	c.released = c.releasable && t.probation.isOver()
	return nil
}

// Isolate waits until an event with this many crashes may run. A suspect waits for other suspects,
// an event's last call waits for all other calls, and every call waits for such a last call. The
// caller must call [Call.EndIsolation], even after an error.
func (t *Tracker) Isolate(ctx context.Context, c *Call, crashes int) (err error) {
	if c.Apart(crashes) {
		if err = t.awaitTurn(ctx, c, crashes); err != nil {
			return consume.Uncounted(err)
		}
	}
	if c.marks != nil && c.marks.Crashes == maxCrashes-1 {
		c.leaveBarrier, err = t.config.Isolation.enterExclusive(ctx)
	} else {
		c.leaveBarrier, err = t.config.Isolation.enterShared(ctx)
	}
	if err != nil {
		return consume.Uncounted(err)
	}
	return nil
}

func (t *Tracker) awaitTurn(ctx context.Context, c *Call, crashes int) (err error) {
	if c.marks != nil {
		if crashes >= maxCrashes { // it is dead-lettered without a call
			return nil
		}
		if c.endProbe, err = t.probation.await(ctx, t.waiting, crashes, t.config.OverdueAfter); err != nil {
			return err
		}
		c.released = c.releasable && t.probation.isOver()
	}
	if crashes >= serialAfter && !c.released {
		c.endTurn, err = t.config.Isolation.turn.take(ctx, t.waiting, t.config.OverdueAfter, nil)
	}
	return err
}

// EndIsolation releases what [Tracker.Isolate] has acquired.
func (c *Call) EndIsolation() {
	for _, end := range [...]func(){c.leaveBarrier, c.endTurn, c.endProbe} {
		if end != nil {
			end()
		}
	}
}

// Mark records that the call begins, if ReadMarks has found that it needs a mark. It returns a
// [consume.ExhaustedError] if the event has crashed too often. After an error, the handler must not
// be called. The caller must call [Call.Unmark], even after an error.
func (t *Tracker) Mark(ctx context.Context, c *Call) error {
	if c.marks == nil {
		return nil
	}
	marks, key, crashes := t.config.Marks, c.marks.Key, c.marks.Crashes
	if err := marks.Mark(ctx, c.marks); err != nil {
		return err
	}
	released := releasedMark(key)
	if c.released {
		if err := marks.Mark(ctx, released); err != nil {
			marks.Unmark(ctx, key)
			return err
		}
	}
	unmark := func() {
		if marks.Unmark(ctx, key); c.released {
			marks.Unmark(ctx, released.Key)
		}
	}
	// An orchestrator may kill a process that is slow to shut down. The event is not the cause of
	// that, so the mark is removed as soon as shutdown begins.
	unmarked := make(chan struct{})
	stop := context.AfterFunc(t.running, func() {
		defer close(unmarked)
		unmark()
	})
	c.endMark = func(survived, done bool) {
		if survived && crashes > 0 && crashes < maxCrashes {
			t.probation.end()
		}
		switch marked := stop(); {
		case !marked:
			<-unmarked
		case !done:
			unmark()
		}
		if done {
			marks.Forget(ctx, key)
		}
		if done && crashes > 0 {
			marks.Forget(ctx, released.Key)
		}
	}
	if crashes >= maxCrashes {
		return &consume.ExhaustedError{Attempts: crashes, Err: errCrashLoop}
	}
	return nil
}

// Unmark records that the call did not crash the process. outcome and err are the delivery's result.
// If the event will not be attempted again, its earlier crashes are deleted too.
func (c *Call) Unmark(outcome string, err error) {
	if c.endMark == nil {
		return
	}
	// With any other outcome, the handler was not called or did not finish.
	survived := outcome == consume.Handled || outcome == consume.Retried || outcome == consume.Delayed || outcome == consume.Dead
	c.endMark(survived, err == nil && outcome != consume.Delayed && outcome != consume.Held)
}
