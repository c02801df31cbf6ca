package watermillkafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/IBM/sarama"

	"github.com/seambus/seambus/transport"
)

// Identify names a topic and a group by the id of the cluster; see [transport.Identifier].
func (c *cluster) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	id, err := c.askClusterID(ctx)
	if err == nil && id == "" {
		err = errors.New("it has no id")
	}
	if err != nil {
		return transport.Identity{}, fmt.Errorf("%s: identify the cluster: %w", scheme, err)
	}
	return c.settings.names().OnKafka(id, topic, group), nil
}

// BrokerID returns the cluster ID at the time of connecting, or "" if the cluster has none.
func (c *cluster) BrokerID() string { return c.id }

func (c *cluster) askClusterID(ctx context.Context) (string, error) {
	var id string
	err := within(ctx, func() error {
		broker := c.client.LeastLoadedBroker()
		if broker == nil {
			return sarama.ErrOutOfBrokers
		}
		// sarama cannot ask for no topic. This one need not exist, and is not created.
		resp, err := broker.GetMetadata(sarama.NewMetadataRequest(c.client.Config().Version, []string{"__consumer_offsets"}))
		if err == nil && resp.ClusterID != nil {
			id = *resp.ClusterID
		}
		return err
	})
	if err != nil {
		return "", err
	}
	return id, nil
}
