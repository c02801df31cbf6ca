// Package limitstest compares the limits of a broker with those of its imitation in memory.
package limitstest

import (
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

// Same fails the test unless both transports accept the same messages. It tries sizes around
// the limit that a declares, and payloads filled with each byte of fills.
func Same(t *testing.T, topic, fills string, a, b transport.Transport) {
	t.Helper()
	limit := a.Capabilities().Limits.MessageBytes
	for _, fill := range []byte(fills) {
		for _, size := range []int{limit - 100_000, limit, limit + 1, limit + 20_000} {
			env := &event.Envelope{ID: event.NewID(), Source: "test", Type: "large", PartitionKey: event.NewID()}
			msg := env.Message()
			msg.Payload = make(message.Payload, size-transport.Limits{}.Bytes(msg))
			for i := range msg.Payload {
				msg.Payload[i] = fill
			}
			for _, to := range []transport.Transport{a, b} {
				err := to.Publisher().Publish(topic, msg.Copy())
				if refused := errors.Is(err, transport.ErrTooLarge); refused != (size > limit) || err != nil && !refused {
					t.Errorf("%s: a message of %d bytes filled with %q: got %v; the limit is %d", to.Capabilities().Name, size, fill, err, limit)
				}
			}
		}
	}
}
