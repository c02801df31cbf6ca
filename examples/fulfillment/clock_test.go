package main

import (
	"context"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
)

func TestOnlyAFailureAfterALostLeaseCountsAsInterrupted(t *testing.T) {
	t.Parallel()
	failure := errors.New("failure")
	for name, tc := range map[string]struct {
		cause, err error
		want       int64
	}{
		"lease lost and failed":  {cause: transport.ErrLeaseLost, err: failure, want: 1},
		"lease lost and handled": {cause: transport.ErrLeaseLost},
		"cancelled":              {cause: context.Canceled, err: failure},
		"timed out":              {cause: context.DeadlineExceeded, err: failure},
	} {
		c, msg := newClock(), message.NewMessage("1", nil)
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(tc.cause)
		msg.SetContext(ctx)
		_, err := c.watch(func(*message.Message) ([]*message.Message, error) { return nil, tc.err })(msg)
		if got := c.interrupted.Load(); got != tc.want || !errors.Is(err, tc.err) {
			t.Errorf("%s: %d interrupted, want %d; error %v", name, got, tc.want, err)
		}
	}
}
