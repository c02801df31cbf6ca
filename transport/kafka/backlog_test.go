package kafka_test

import (
	"testing"

	"github.com/seambus/seambus/internal/testkit/backlogtest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func TestBacklogKeepsToTheBudget(t *testing.T) {
	t.Parallel()
	backlogtest.Run(t, func(t *testing.T, partitions, maxWaiting int) (string, transport.Transport) {
		var opts []kafka.Option
		if maxWaiting > 0 {
			opts = append(opts, kafka.WithMaxWaiting(maxWaiting))
		}
		c := newCluster(t)
		return c.mustTopic(t, int32(partitions)), c.open(t, opts...)
	})
}
