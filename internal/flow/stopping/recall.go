package stopping

import (
	"context"
	"sync"
	"time"
)

// Recall is the signal with which a transport asks for a message back, because its partition moves
// to another member. Only the receiver knows whether the handler has begun, so the receiver decides.
// The zero value is ready for use. It is safe for concurrent use.
type Recall struct {
	mu       sync.Mutex
	raised   bool
	receiver Receiver
	step     FirstStep
}

// Receiver is the holder of a delivered message.
type Receiver interface {
	// Recall returns the message unless its handler runs. It must not block.
	Recall() Call
}

// Call describes a running handler that has begun with a first step. For other handlers it is zero.
type Call struct {
	Runs bool
	// Drain is how long the handler would get at a stop.
	Drain time.Duration
}

// RecallKey is the key under which the context of a delivery has its *[Recall].
type RecallKey struct{}

// OnRecall makes r the receiver of the delivery that ctx belongs to. If the message was recalled
// already, OnRecall tells r at once. It does nothing if the transport recalls no messages.
func OnRecall(ctx context.Context, r Receiver) {
	s, ok := ctx.Value(RecallKey{}).(*Recall)
	if !ok {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receiver = r
	if s.raised {
		r.Recall()
	}
}

// Raise recalls the message. No handler begins after it, so the result does not change from zero to a call.
func (s *Recall) Raise() Call {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.raised = true
	if s.receiver == nil {
		return Call{}
	}
	return s.receiver.Recall()
}

// FirstStep is what another process would repeat if it got a message whose handler has two steps.
type FirstStep int

// The states of a first step. One that has failed is NotCalled again.
const (
	NotCalled FirstStep = iota
	Calling
	Called // the process has the result
)

// NoteFirstStep sets the state of the delivery that ctx belongs to. It does nothing if the transport
// recalls no messages.
func NoteFirstStep(ctx context.Context, step FirstStep) {
	if s, ok := ctx.Value(RecallKey{}).(*Recall); ok {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.step = step
	}
}

// FirstStep returns the state of [NoteFirstStep]. It does not recall the message.
func (s *Recall) FirstStep() FirstStep {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.step
}

type graceKey struct{}

// WithGraceSet tells a transport's Open that the file sets revoke_grace. The settings cannot show this
// if it has the default value.
func WithGraceSet(ctx context.Context) context.Context {
	return context.WithValue(ctx, graceKey{}, true)
}

// GraceIsSet reports whether ctx comes from [WithGraceSet].
func GraceIsSet(ctx context.Context) bool { return ctx.Value(graceKey{}) != nil }
