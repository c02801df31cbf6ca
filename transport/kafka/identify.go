package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/transport"
)

var _ transport.Identifier = (*kafkaTransport)(nil)

// Identify names a topic and a group by the id of the cluster; see [transport.Identifier].
func (t *kafkaTransport) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	id, err := t.askClusterID(ctx)
	if err != nil {
		return transport.Identity{}, fmt.Errorf("kafka: identify the cluster: %w", classify(err))
	}
	if id == "" {
		return transport.Identity{}, errors.New("kafka: the cluster has no id")
	}
	return t.cfg.names().OnKafka(id, topic, group), nil
}

// BrokerID returns the cluster ID at the time of connecting, or "" if the cluster has none.
func (t *kafkaTransport) BrokerID() string { return t.clusterID }

func (t *kafkaTransport) askClusterID(ctx context.Context) (string, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics
	resp, err := req.RequestWith(ctx, t.client)
	if err != nil || resp.ClusterID == nil {
		return "", err
	}
	return *resp.ClusterID, nil
}
