package kafka_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	gates := new(sync.Map) // by transport
	c, restart := restartable(t, gates)
	h := harness(t, c, gates)
	h.Restart = restart
	transporttest.Run(t, h)
}

// restartable returns the suite's cluster, and the best restart that it allows.
func restartable(t *testing.T, gates *sync.Map) (*cluster, func(context.Context) error) {
	switch {
	case kafkatest.RealBrokers() == nil:
		c, restart := restartableFake(t)
		return c, func(context.Context) error {
			restart()
			return nil
		}
	case testlevel.Soaking(): // a real broker is killed
		b := startBrokers(t, 1)
		return b.cluster, func(context.Context) error {
			b.nodes[0].kill()
			b.nodes[0].start(t)
			await.Until(func() bool { return b.inSync("__consumer_offsets") })
			return nil
		}
	}
	return newCluster(t), func(context.Context) error { // other tests use this broker, so only its connections fail
		for _, value := range gates.Range {
			gate := value.(*kafka.Gate)
			gate.Shut()
			await.Until(func() bool { return gate.Refused() > 0 })
			gate.Open()
		}
		return nil
	}
}

// harness gives each case a prefix, so that its group does not rebalance because of other cases.
func harness(t *testing.T, c *cluster, gates *sync.Map) transporttest.Harness {
	var sessions sync.WaitGroup
	t.Cleanup(sessions.Wait)
	return transporttest.Harness{
		Unit: 100 * time.Millisecond, Patience: patience,
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Leases, transporttest.Crash,
			transporttest.Limits, transporttest.Lag, transporttest.Beginning, transporttest.Restart, transporttest.Outage,
		},
		Open: func(ctx context.Context, first transport.Transport) (_ transport.Transport, err error) {
			s := settling{cluster: c, prefix: unique("c") + "-", clientID: unique("client-"), gate: new(kafka.Gate)}
			if first != nil {
				s.prefix = first.(settling).prefix
			}
			s.Transport, err = kafka.New(ctx, c.brokers, quick(kafka.WithGate(s.gate), kafka.WithPrefix(s.prefix), kafka.WithClientID(s.clientID),
				kafka.WithTopicCreation(kafka.TopicConfig{Partitions: 4, Replication: 1}))...)
			gates.Store(s.Transport, s.gate)
			return s, err
		},
		Disconnect: func(tr transport.Transport) func() {
			gate := tr.(settling).gate
			gate.Shut()
			return gate.Open
		},
		ExpireLease: func(tr transport.Transport, topic, group, _ string) error {
			s, ctx := tr.(settling), context.Background()
			// A member that is expelled while it joins again keeps its partitions, and so its leases.
			await.Until(func() bool { return s.settled(ctx, group, topic) })
			return s.Expel(ctx, s.prefix+group)
		},
		Crash: func(tr transport.Transport, group string) error {
			s := tr.(settling)
			s.gate.Shut()
			sessions.Go(func() {
				await.Work(time.Second) // meanwhile the broker counts on the member
				kafkatest.EndSessions(t, c.brokers, s.prefix+group, s.clientID)
			})
			return nil
		},
	}
}
