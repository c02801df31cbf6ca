package middleware

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/errtext"
	"github.com/seambus/seambus/internal/tracing"
)

// call is the state that the middlewares share during one delivery. Retry sets the maximum number
// of attempts. Attempts sets the current one. DeadLetter uses both to detect the last attempt. The
// outermost of them creates the call and puts it into the message's context. The call is itself a
// context, so it adds only one layer.
type call struct {
	context.Context // context of the message when it reached the outermost middleware

	uuid        string       // UUID of the message
	attempt     atomic.Int64 // atomic, because goroutines that a handler has started may read it later
	maxAttempts int          // 0 without a surrounding Retry
	retries     bool         // there is a surrounding Retry
	store       AttemptStore // counts the attempts; nil when no attempt follows
	key         Key
	owed        *owed

	givesUp *deadLetter       // the outermost DeadLetter, which writes the letter
	letters event.DeadLetters // store of the innermost DeadLetter
}

type callKey struct{}

// Value returns the call for callKey, and the message context's value for other keys.
func (c *call) Value(key any) any {
	if key == (callKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// callOf returns the call of the delivery, and creates it if necessary. If a handler publishes a
// message with its own context, the new message contains the handler's call. callOf ignores that
// call, because it has another UUID.
func callOf(msg *message.Message) *call {
	ctx := msg.Context()
	if c, ok := ctx.Value(callKey{}).(*call); ok && c.uuid == msg.UUID {
		return c
	}
	c := &call{Context: ctx, uuid: msg.UUID}
	msg.SetContext(c)
	return c
}

// began returns the start of the first attempt. It returns the zero time if that is not known or
// the store fails, because a letter without a time is better than no letter.
func (c *call) began(ctx context.Context) time.Time {
	if times, ok := c.store.(AttemptTimes); ok {
		if at, err := times.FirstAttempt(ctx, c.key); err == nil && !at.IsZero() {
			return at.UTC()
		}
	}
	return time.Time{}
}

// failed stores the error of the attempt. It ignores errors of the store, because the error is only
// needed for the dead letter.
func (c *call) failed(ctx context.Context, err error) {
	if log, ok := c.store.(AttemptLog); ok {
		_ = log.Failed(context.WithoutCancel(c.Context), c.key, event.Failure{
			Attempt: int(c.attempt.Load()), Time: time.Now().UTC(), Node: node(), Class: event.Class(err), Reason: errtext.Clean(err),
			TraceID: tracing.ID(ctx),
		})
	}
}

// history returns the stored errors of the failed attempts. It returns nil if the store has none or
// fails.
func (c *call) history(ctx context.Context) []event.Failure {
	log, ok := c.store.(AttemptLog)
	if !ok {
		return nil
	}
	failures, err := log.Failures(ctx, c.key)
	if err != nil { // as with began
		return nil
	}
	return failures
}

// readPast notes the failures before the current attempt in the delivery's record, unless they are known.
// If attempt n, the latest one, has no result, readPast adds it to the stored history. A store in
// memory does not survive a crash, so there the attempt still runs.
func (c *call) readPast(msg *message.Message, n int) {
	log, ok := c.store.(AttemptLog)
	if n < 1 || !ok {
		return
	}
	ctx, past := msg.Context(), consume.Past(msg)
	if past == nil {
		var err error
		if past, err = log.Failures(ctx, c.key); err != nil {
			return
		}
		consume.NotePast(msg, past)
	}
	if _, here := c.store.(*memoryAttempts); !here && (len(past) == 0 || past[len(past)-1].Attempt < n) {
		_ = log.Failed(ctx, c.key, event.Failure{Attempt: n, Time: time.Now().UTC(), Class: event.ClassTransient, Reason: consume.NoResult})
	}
}

// lastFailure returns the error of the last attempt if it is stored. This happens if its dead
// letter could not be written. Otherwise lastFailure returns ErrNoVerdict with the last known failure.
func (c *call) lastFailure(ctx context.Context) error {
	for _, f := range slices.Backward(c.history(ctx)) {
		switch {
		case f.Reason == consume.NoResult:
			continue
		case f.Attempt < c.maxAttempts:
			f.Reason = fmt.Sprintf("%v; attempt %d failed: %s", ErrNoVerdict, f.Attempt, f.Reason)
		}
		return &noted{f}
	}
	return ErrNoVerdict
}

// noted is an error that was read from an [AttemptLog].
type noted struct{ event.Failure }

func (e *noted) Error() string  { return e.Reason }
func (e *noted) Panicked() bool { return e.Class == event.ClassPanic }

func (e *noted) Is(target error) bool {
	switch target {
	case event.ErrContract:
		return e.Class == event.ClassContract
	case event.ErrPermanent:
		return e.Class == event.ClassContract || e.Class == event.ClassPermanent
	case context.DeadlineExceeded:
		return e.Class == event.ClassTimeout
	default:
		return target == ErrNoVerdict
	}
}

// node returns the host name and process id, which dead letters contain.
var node = sync.OnceValue(func() string {
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	return fmt.Sprintf("%s/%d", host, os.Getpid())
})

// giveBack removes the latest attempt from the count. If the store fails, this happens before the next
// attempt.
func (c *call) giveBack() {
	c.attempt.Add(-1)
	if err := c.store.GiveBack(context.WithoutCancel(c.Context), c.key); err != nil {
		c.owed.add(c.key)
	}
}

// final deletes the count, because no attempt follows. It ignores errors of the store, because
// nothing reads the count again.
func (c *call) final() {
	if c.store != nil {
		_ = c.store.Forget(context.WithoutCancel(c.Context), c.key)
		c.store = nil
	}
}

// Attempt returns the number of the current handler call, from 1. [Attempts] counts the calls, or
// otherwise [Retry]. If the message has passed through neither, the result is 0.
func Attempt(ctx context.Context) int {
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		return int(c.attempt.Load())
	}
	return 0
}
