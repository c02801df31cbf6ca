package kafka_test

import (
	"context"
	"net/netip"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/transporttest"
)

func TestConformance(t *testing.T) {
	t.Parallel()
	gates := new(sync.Map) // by transport
	c, restart := restartable(t, gates)
	h := harness(c, gates)
	h.Restart = restart
	transporttest.Run(t, h)
}

// restartable returns the suite's cluster, and the best restart that it allows.
func restartable(t *testing.T, gates *sync.Map) (*cluster, func(context.Context) error) {
	switch {
	case os.Getenv(brokersVar) == "": // the fake stops, and a new one reads its files
		port := netip.MustParseAddrPort(freeAddress(t)).Port()
		opts := []kfake.Opt{kfake.DataDir(t.TempDir()), kfake.Ports(int(port))}
		c := newFake(t, opts...)
		return c, func(context.Context) error {
			c.fake.Close()
			c.fake = newFake(t, opts...).fake
			return nil
		}
	case os.Getenv("SEAMBUS_TEST_SOAK") != "": // a real broker is killed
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

func harness(c *cluster, gates *sync.Map) transporttest.Harness {
	return transporttest.Harness{
		Unit: 100 * time.Millisecond,
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Leases, transporttest.Crash,
			transporttest.Limits, transporttest.Lag, transporttest.Restart,
		},
		Topic: func(ctx context.Context) (string, error) { return c.topic(ctx, 4) },
		Open: func(ctx context.Context, _ transport.Transport) (transport.Transport, error) {
			gate := new(kafka.Gate)
			tr, err := kafka.New(ctx, c.brokers, quick(kafka.WithGate(gate))...)
			gates.Store(tr, gate)
			return settling{tr, c}, err
		},
		ExpireLease: func(t transport.Transport, topic, group, _ string) error {
			member, ctx := t.(settling), context.Background()
			// A member that is expelled while it joins again keeps its partitions, and so its leases.
			await.Until(func() bool { return c.divided(ctx, group, topic, member.MemberID(group)) })
			return member.Expel(ctx, group)
		},
		Crash: func(t transport.Transport, _ string) error {
			gate, _ := gates.Load(t.(settling).Transport)
			gate.(*kafka.Gate).Shut()
			return nil
		},
	}
}
