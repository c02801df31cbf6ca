package memory_test

import (
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/internal/testkit/movetest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestMovesLikeKafkaLetCallsFinish(t *testing.T) {
	t.Parallel()
	movetest.Each(t, func(t *testing.T, test movetest.Test) {
		synctest.Test(t, func(t *testing.T) {
			tr := memory.New(memory.WithStrict(memory.Kafka), memory.WithPartitions(movetest.Partitions))
			t.Cleanup(func() { tr.Close() })
			test(t, "orders", func() transport.Transport { return tr })
		})
	})
}
