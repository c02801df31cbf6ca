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
	var id string
	err := within(ctx, func() error {
		broker := c.client.LeastLoadedBroker()
		if broker == nil {
			return sarama.ErrOutOfBrokers
		}
		req := sarama.NewMetadataRequest(c.client.Config().Version, []string{c.settings.topic(topic)})
		resp, err := broker.GetMetadata(req)
		if err != nil {
			return err
		}
		if resp.ClusterID == nil || *resp.ClusterID == "" {
			return errors.New("it has no id")
		}
		id = *resp.ClusterID
		return nil
	})
	if err != nil {
		return transport.Identity{}, fmt.Errorf("%s: identify the cluster: %w", scheme, err)
	}
	return c.settings.names().OnKafka(id, topic, group), nil
}
