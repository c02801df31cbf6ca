package watermillkafka_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/transporttest"
	"github.com/seambus/seambus/transport/watermillkafka"
)

// brokers returns the real cluster, or else one in this process.
func brokers(t *testing.T) []string {
	if addresses := kafkatest.RealBrokers(); addresses != nil {
		return addresses
	}
	fake, err := kfake.NewCluster(kfake.NumBrokers(1))
	wmtest.Must(t, err)
	t.Cleanup(fake.Close)
	return fake.ListenAddrs()
}

func settings(t *testing.T) *watermillkafka.Settings {
	s := watermillkafka.Driver().(*watermillkafka.Settings)
	s.Brokers, s.Prefix = brokers(t), wmtest.Prefix()
	s.Create, s.Sarama = &watermillkafka.TopicSettings{Partitions: 4}, quick
	return s
}

func quick(c *sarama.Config) {
	c.Consumer.Group.Heartbeat.Interval, c.Consumer.Group.Rebalance.Retry.Backoff = 200*time.Millisecond, 200*time.Millisecond
	c.Consumer.MaxWaitTime, c.Consumer.Retry.Backoff = 100*time.Millisecond, 200*time.Millisecond
	c.Consumer.Group.Session.Timeout = 30 * time.Second // a busy machine must not end a session
	c.Producer.Retry.Max = 200                          // a new topic may have no leader for seconds on a busy machine
}

func TestConformance(t *testing.T) {
	t.Parallel()
	base := settings(t)
	base.MaxMessageBytes = 1_040_000           // sarama's batches can then be larger than the broker's default limit
	var prefixes, networks, clientIDs sync.Map // by transport
	var sessions sync.WaitGroup
	t.Cleanup(sessions.Wait)
	transporttest.Run(t, transporttest.Harness{
		Patience: wmtest.Patience,
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Crash, transporttest.Restart,
			transporttest.Limits, transporttest.Lag,
		},
		Exceptions: map[string]string{"messages of different keys are delivered at the same time": "one message of a partition at a time"},
		Open: func(ctx context.Context, first transport.Transport) (transport.Transport, error) {
			s, network := *base, new(wmtest.Network)
			s.Prefix = wmtest.Prefix()
			if prefix, ok := prefixes.Load(first); ok {
				s.Prefix = prefix.(string)
			}
			clientID := wmtest.Prefix()
			s.Sarama = func(c *sarama.Config) {
				quick(c)
				c.ClientID = clientID
				c.Net.Proxy.Enable, c.Net.Proxy.Dialer = true, network
			}
			tr, err := s.Open(ctx, transport.Needs{})
			if err == nil {
				prefixes.Store(tr, s.Prefix)
				networks.Store(tr, network)
				clientIDs.Store(tr, clientID)
			}
			return tr, err
		},
		Crash: func(tr transport.Transport, group string) error {
			network, _ := networks.Load(tr)
			network.(*wmtest.Network).Cut()
			prefix, _ := prefixes.Load(tr)
			clientID, _ := clientIDs.Load(tr)
			sessions.Go(func() {
				await.Work(time.Second) // meanwhile the broker counts on the member
				kafkatest.EndSessions(t, base.Brokers, prefix.(string)+group, clientID.(string))
			})
			return nil
		},
		Restart: func(context.Context) error { // other tests use the broker, so only its connections fail
			for _, value := range networks.Range {
				network := value.(*wmtest.Network)
				network.Cut()
				await.Until(network.Refused)
				network.Restore()
			}
			return nil
		},
	})
}
