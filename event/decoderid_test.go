package event_test

import (
	"errors"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

func TestAnIDThatADecoderBuildsFromAnEmptyUUIDIsRefused(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		uuid    string
		id      func(*message.Message) string
		refused bool
	}{
		"from an empty UUID": {"", func(m *message.Message) string { return "legacy-" + m.UUID }, true},
		"from a UUID":        {"u1", func(m *message.Message) string { return "legacy-" + m.UUID }, false},
		"from the body":      {"", func(m *message.Message) string { return "legacy-" + string(m.Payload) }, false},
		"a random one":       {"", func(*message.Message) string { return event.NewID() }, false},
	} {
		msg := message.NewMessage(c.uuid, []byte("41"))
		event.Attach(msg, func(m *message.Message) (*event.Envelope, error) { return &event.Envelope{ID: c.id(m)}, nil })
		if _, err := event.Of(msg); errors.Is(err, event.ErrContract) != c.refused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
