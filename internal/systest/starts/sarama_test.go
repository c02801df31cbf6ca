package starts_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/seambus/seambus/internal/testkit/await"
)

// leader is a sarama consumer that records how many partitions it owns.
type leader struct{ partitions atomic.Int64 }

func (l *leader) Setup(s sarama.ConsumerGroupSession) error {
	l.partitions.Store(int64(len(s.Claims()["orders"])))
	return nil
}

func (*leader) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (*leader) ConsumeClaim(s sarama.ConsumerGroupSession, _ sarama.ConsumerGroupClaim) error {
	<-s.Context().Done()
	return nil
}

// During a migration from Watermill, an old replica leads the group and parses the metadata of the new one.
func TestSaramaLeadsAGroupThatABusJoins(t *testing.T) {
	t.Parallel()
	link := fakeKafka(t)
	shop := newShop(t, link+"&groups.kitchen=kitchen")
	shop.leaveWaiting("soup") // creates the topic
	settings := sarama.NewConfig()
	settings.Version = sarama.V2_8_0_0
	settings.Consumer.Group.Heartbeat.Interval = settings.Consumer.Group.Heartbeat.Interval / 30
	settings.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{sarama.NewBalanceStrategyCooperativeSticky(), sarama.NewBalanceStrategyRange()}
	group, err := sarama.NewConsumerGroup([]string{addressOf(link)}, "kitchen", settings)
	must(t, err)
	defer group.Close()
	var old leader
	var consuming sync.WaitGroup
	defer consuming.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	consuming.Go(func() {
		for ctx.Err() == nil {
			if err := group.Consume(ctx, []string{"orders"}, &old); err != nil && ctx.Err() == nil {
				t.Errorf("sarama: %v", err)
				cancel()
			}
		}
	})
	await.That(t, "sarama owns both partitions", func() bool { return old.partitions.Load() == 2 || ctx.Err() != nil })
	admin, err := sarama.NewClusterAdmin([]string{addressOf(link)}, settings)
	must(t, err)
	defer admin.Close()

	shop.start("", "kitchen")
	await.That(t, "each member owns one partition", func() bool {
		groups, err := admin.DescribeConsumerGroups([]string{"kitchen"})
		if err != nil || groups[0].State != "Stable" {
			return ctx.Err() != nil
		}
		owners := 0
		for _, m := range groups[0].Members {
			if assigned, _ := m.GetMemberAssignment(); assigned != nil && len(assigned.Topics["orders"]) == 1 {
				owners++
			}
		}
		return owners == 2
	})
}
