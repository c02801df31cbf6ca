package nats

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/transport"
)

var _ transport.Identifier = (*natsTransport)(nil)

// Identify names a topic by the moment at which its stream was created; see [transport.Identifier]. The
// name of a server or a cluster would not tell its accounts apart.
func (t *natsTransport) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	id := transport.Identity{Topic: "nats " + t.settings.streamName(topic)}
	switch s, err := t.stream(ctx, topic); {
	case errors.Is(err, jetstream.ErrStreamNotFound):
		id.Address = fmt.Sprint(slices.Sorted(slices.Values(t.settings.Servers)), t.settings.User, t.settings.Credentials)
	case err != nil:
		return transport.Identity{}, fmt.Errorf("nats: %w", err)
	default:
		id.Topic += fmt.Sprint(" ", s.Created.UnixNano())
	}
	id.Group = id.Topic + " " + group
	return id, nil
}
