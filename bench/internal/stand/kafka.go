package stand

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

const (
	kafkaVariable = "SEAMBUS_TEST_KAFKA_BROKERS"
	topicPrefix   = "seambus-bench-"
)

// KafkaTopic is the name of a cluster's topic for a transport that has its prefix.
const KafkaTopic = "orders"

// Cluster is a Kafka cluster with a separate topic for one case.
type Cluster struct {
	Brokers []string
	Prefix  string // of the names on the cluster
	Topic   string // Prefix and KafkaTopic
	away    Distance
	topics  []string
	admin   *kadm.Client
	fake    *kfake.Cluster
}

// NewCluster creates [KafkaTopic] and the other topics with that many partitions. If fake is true, the cluster
// is a fake inside this process. A fake shows that an experiment works but not how fast it is.
func NewCluster(ctx context.Context, fake bool, partitions int32, away Distance, others ...string) (*Cluster, error) {
	c := &Cluster{Prefix: fmt.Sprintf("%s%s-%x-%d-", topicPrefix, os.Getenv(RunVariable), time.Now().UnixMilli(), serial.Add(1)), away: away}
	c.Topic = c.Prefix + KafkaTopic
	c.topics = []string{c.Topic}
	for _, topic := range others {
		c.topics = append(c.topics, c.Prefix+topic)
	}
	if fake {
		var err error
		if c.fake, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(100*time.Millisecond)); err != nil {
			return nil, err
		}
		c.Brokers = c.fake.ListenAddrs()
	} else {
		c.Brokers = strings.Split(os.Getenv(kafkaVariable), ",")
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers...))
	if err != nil {
		return nil, err
	}
	c.admin = kadm.NewClient(client)
	created, err := c.admin.CreateTopics(ctx, partitions, 1, nil, c.topics...)
	if err := cmp.Or(err, created.Error()); err != nil {
		return c, err
	}
	return c, c.awaitLeaders(ctx)
}

// awaitLeaders waits until each partition answers. Kafka confirms a new topic earlier, and sarama's consumer does not retry.
func (c *Cluster) awaitLeaders(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		ends, err := c.admin.ListEndOffsets(ctx, c.topics...)
		if err = cmp.Or(err, ends.Error()); err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// Close deletes the topics.
func (c *Cluster) Close() {
	ctx, cancel := context.WithTimeout(background, 30*time.Second)
	defer cancel()
	_, _ = c.admin.DeleteTopics(ctx, c.topics...)
	c.admin.Close()
	if c.fake != nil {
		c.fake.Close()
	}
}

// Group returns a new group name.
func (c *Cluster) Group() string {
	return fmt.Sprintf("bench-%016x", rand.Uint64())
}

// Transport returns the transport kafka with its defaults.
func (c *Cluster) Transport(ctx context.Context) (transport.Transport, error) {
	settings := kafka.Driver().(*kafka.Settings)
	settings.Brokers, settings.Prefix = c.Brokers, c.Prefix
	if c.away > 0 {
		settings.ClientOptions = []kgo.Opt{kgo.Dialer(c.away.DialContext)}
	}
	return settings.Open(ctx, transport.Needs{})
}

// WatermillTopic returns c.Topic.
func (c *Cluster) WatermillTopic() string { return c.Topic }

// careful returns a configuration for watermill-kafka that does not lose events. The default
// configuration uses the protocol of Kafka 1.0.
func (c *Cluster) careful() *sarama.Config {
	cfg := sarama.NewConfig()
	cfg.Version = sarama.V2_8_0_0
	cfg.Producer.Return.Successes = true
	cfg.Producer.RequiredAcks = sarama.WaitForAll
	cfg.Producer.Retry.Max = 10
	cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = c.away > 0, c.away
	return cfg
}

// WatermillSubscriber returns watermill-kafka's subscriber.
func (c *Cluster) WatermillSubscriber() (message.Subscriber, error) {
	return wmkafka.NewSubscriber(wmkafka.SubscriberConfig{
		Brokers: c.Brokers, Unmarshaler: wmkafka.DefaultMarshaler{}, OverwriteSaramaConfig: c.careful(), ConsumerGroup: c.Group(),
	}, watermill.NopLogger{})
}

// WatermillPublisher returns watermill-kafka's publisher, which sends the partition key as the
// record's key.
func (c *Cluster) WatermillPublisher() (message.Publisher, error) {
	return wmkafka.NewPublisher(wmkafka.PublisherConfig{
		Brokers: c.Brokers, OverwriteSaramaConfig: c.careful(),
		Marshaler: wmkafka.NewWithPartitioningMarshaler(func(_ string, m *message.Message) (string, error) {
			return m.Metadata[event.MetaPartitionKey], nil
		}),
	}, watermill.NopLogger{})
}

// WatermillKeylessPublisher returns watermill-kafka's publisher for messages without a key, which it
// spreads over the partitions.
func (c *Cluster) WatermillKeylessPublisher() (message.Publisher, error) {
	return wmkafka.NewPublisher(wmkafka.PublisherConfig{
		Brokers: c.Brokers, OverwriteSaramaConfig: c.careful(), Marshaler: wmkafka.DefaultMarshaler{},
	}, watermill.NopLogger{})
}
