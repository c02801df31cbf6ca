package kafka_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/movetest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func TestMovesLetCallsFinish(t *testing.T) {
	t.Parallel()
	movetest.Each(t, func(t *testing.T, test movetest.Test) {
		c := newCluster(t)
		test(t, c.mustTopic(t, movetest.Partitions), func() transport.Transport {
			tr, err := kafka.New(t.Context(), c.brokers, kafka.WithHeartbeat(250*time.Millisecond))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { tr.Close() })
			return tr
		})
	})
}
