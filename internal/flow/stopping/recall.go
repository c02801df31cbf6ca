package stopping

import (
	"context"
	"sync"
)

// Recall is the signal with which a transport asks for a message back, because its partition moves
// to another member. Only the receiver knows whether the handler has begun, so the receiver decides.
// The zero value is ready for use. It is safe for concurrent use.
type Recall struct {
	mu       sync.Mutex
	raised   bool
	receiver Receiver
}

// Receiver is the holder of a delivered message.
type Receiver interface {
	// Recall returns the message unless its handler runs. It must not block.
	Recall()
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

// Raise recalls the message.
func (s *Recall) Raise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.raised = true
	if s.receiver != nil {
		s.receiver.Recall()
	}
}
