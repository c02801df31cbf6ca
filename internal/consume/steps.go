package consume

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/event"
)

// ErrNew is the answer of [Inbox.Handle] without a handler for an event that needs one.
var ErrNew = errors.New("inbox: the event is new")

// ErrFirstStep is the error of a first step that uses the inbox's transaction.
var ErrFirstStep = event.Disclose(errors.New(
	"inbox.Tx is nil, because the first step of bus.Call has no transaction, and neither has a handler of pgxbus.Writes: " +
		"write and record events in the second step or in the handler's batch, and read with the database itself"))

// Called is what the first step of a handler has left for the second.
type Called struct {
	Result any
	Took   time.Duration
	// Refused is true if the latest run of the second step has returned an error before its time was
	// over. The inbox resets it if the transaction had lost its connection.
	Refused bool
	// Suspect is true if an attempt has failed with an error of the database that the result may have caused.
	Suspect bool
	// Kept is true if the result is from an earlier attempt, and this attempt has not used it yet.
	Kept bool
	// Own has what a first step has left for the time after the commit. It is nil unless the second step is shared.
	Own *Transaction
}

// Time returns how long the first step took. It returns zero if c is nil.
func (c *Called) Time() time.Duration {
	if c == nil {
		return 0
	}
	return c.Took
}

type firstStepKey struct{}

// WithFirstStep returns the context of a handler's first step.
func WithFirstStep(ctx context.Context) context.Context {
	return context.WithValue(ctx, firstStepKey{}, true)
}

// InFirstStep reports whether ctx comes from [WithFirstStep].
func InFirstStep(ctx context.Context) bool { return ctx.Value(firstStepKey{}) != nil }
