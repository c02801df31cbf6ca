package consume

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

// Outcomes of a delivery in metrics and spans.
const (
	Handled   = "handled"
	Duplicate = "duplicate" // was handled before
	Stale     = "stale"     // a later version of the key was handled before
	Ignored   = "ignored"   // the subscription ignores this event type
	Skipped   = "skipped"   // acknowledged by a middleware that did not call the handler
	Held      = "held"      // parked behind another event of its key
	Delayed   = "delayed"   // parked until its next attempt
	Dead      = "dead"      // became a dead letter
	Retried   = "retried"   // failed and will be delivered again
	Released  = "released"  // interrupted by a shutdown or a lost lease; the attempt does not count
)

// Outcomes returns every outcome.
func Outcomes() []string {
	return []string{Handled, Duplicate, Stale, Ignored, Skipped, Held, Delayed, Dead, Retried, Released}
}

// State holds the result of one delivery. Only the goroutine that runs the middleware chain may
// use it. It is a context itself, so it adds only one layer to the message's context.
type State struct {
	context.Context
	uuid   string
	Parked Parked
	// Outcome is empty until a middleware notes one. Then [State.Final] derives it from the error.
	Outcome string
	// Cause is the error because of which the event became a dead letter.
	Cause error
	past  []event.Failure
	// Suspect is true if the event was interrupted by crashes, and is handled alone.
	Suspect bool
}

type key struct{}

// Value returns r for the package's key and asks the parent context for every other key.
func (r *State) Value(k any) any {
	if k == (key{}) {
		return r
	}
	return r.Context.Value(k)
}

// Of returns the record of msg. It creates one if necessary.
func Of(msg *message.Message) *State {
	if r := Find(msg); r != nil {
		return r
	}
	r := &State{Context: msg.Context(), uuid: msg.UUID}
	msg.SetContext(r)
	return r
}

// Find returns the record of msg, or nil. It ignores a record of another message: a published message
// may have inherited the context of the message during whose handling it was published.
func Find(msg *message.Message) *State {
	if r, ok := msg.Context().Value(key{}).(*State); ok && r.uuid == msg.UUID {
		return r
	}
	return nil
}

// Note sets the outcome of msg. It does nothing if msg has no record.
func Note(msg *message.Message, outcome string) {
	if r := Find(msg); r != nil {
		r.Outcome = outcome
	}
}

// Suspect reports whether msg was interrupted by crashes, and is handled alone.
func Suspect(msg *message.Message) bool {
	r := Find(msg)
	return r != nil && r.Suspect
}

// NotePast notes the failures of earlier attempts, so that each middleware that needs them does not
// read them again. It does nothing if msg has no record.
func NotePast(msg *message.Message, past []event.Failure) {
	if r := Find(msg); r != nil {
		r.past = past
	}
}

// Past returns the failures that [NotePast] has noted, oldest first.
func Past(msg *message.Message) []event.Failure {
	if r := Find(msg); r != nil {
		return r.past
	}
	return nil
}

// NoteDead notes that msg became a dead letter because of err.
func NoteDead(msg *message.Message, err error) {
	if r := Find(msg); r != nil {
		r.Outcome, r.Cause = Dead, err
	}
}

// Final returns the outcome of the delivery. err is the error of the middleware chain.
func (r *State) Final(err error) string {
	switch {
	case err != nil && r.Err() != nil:
		return Released
	case err != nil:
		return Retried
	case r.Outcome == "":
		return Handled
	default:
		return r.Outcome
	}
}

// From returns the state of the delivery that ctx belongs to, or nil.
func From(ctx context.Context) *State {
	s, _ := ctx.Value(key{}).(*State)
	return s
}
