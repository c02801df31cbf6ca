package kafka_test

import (
	"testing"

	"github.com/seambus/seambus/transport/internal/limitstest"
	"github.com/seambus/seambus/transport/memory"
)

func TestStrictMemoryAcceptsWhatKafkaAccepts(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	limitstest.Same(t, c.mustTopic(t, 1), "x\x00", memory.New(memory.WithStrict(memory.Kafka)), c.open(t))
}
