package rabbitmq

import (
	"context"
	"fmt"
	"slices"

	"github.com/seambus/seambus/transport"
)

var _ transport.Identifier = (*rabbitTransport)(nil)

// Identify names an exchange and a queue by the name of the cluster; see [transport.Identifier]. Two clusters
// may have the same name, and only an administrator may read their ids. So the result has an address.
func (t *rabbitTransport) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	c, err := t.requests.get(ctx)
	if err != nil {
		return transport.Identity{}, fmt.Errorf("rabbitmq: %w", err)
	}
	host := fmt.Sprintf("rabbitmq %q %q", c.Properties["cluster_name"], c.Config.Vhost)
	return transport.Identity{
		Topic:   host + " exchange " + t.settings.exchange(topic),
		Group:   host + " queue " + t.settings.queue(topic, group),
		Address: fmt.Sprint(slices.Sorted(slices.Values(t.settings.Servers))),
	}, nil
}
