package main

import (
	"context"
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
)

func TestOnlyACancelledDeliveryThatFailsIsInterrupted(t *testing.T) {
	t.Parallel()
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	failure := errors.New("failure")
	for name, tc := range map[string]struct {
		cancelled bool
		err       error
		want      int64
	}{
		"failed":                {err: failure},
		"cancelled and handled": {cancelled: true},
		"cancelled and failed":  {cancelled: true, err: failure, want: 1},
	} {
		c, msg := newClock(), message.NewMessage("1", nil)
		if tc.cancelled {
			msg.SetContext(cancelled)
		}
		_, err := c.watch(func(msg *message.Message) ([]*message.Message, error) {
			msg.SetContext(cancelled) // an inner context does not count
			return nil, tc.err
		})(msg)
		if got := c.interrupted.Load(); got != tc.want || !errors.Is(err, tc.err) {
			t.Errorf("%s: %d interrupted, want %d; error %v", name, got, tc.want, err)
		}
	}
}
