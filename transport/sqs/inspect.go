package sqs

import (
	"context"

	"github.com/seambus/seambus/transport"
)

var _ transport.Inspector = (*Transport)(nil)

// Inspect returns the result of [Transport.Lag]; see [transport.Inspector]. SQS does not know the
// members. The age is unknown too, because receiving a message would count as a delivery.
func (t *Transport) Inspect(ctx context.Context, topic, group string) (transport.GroupState, error) {
	lag, err := t.Lag(ctx, topic, group)
	state := transport.GroupState{Lag: lag, Members: -1}
	if lag > 0 {
		state.Oldest = -1
	}
	return state, err
}
