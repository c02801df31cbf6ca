package watermillkafka_test

import (
	"fmt"
	"testing"

	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/watermillkafka"
)

// native returns the settings of the transport kafka that mean the same as s.
func native(s *watermillkafka.Settings) *kafka.Settings {
	n := kafka.Driver().(*kafka.Settings)
	n.Brokers, n.Prefix, n.Topics, n.Groups, n.Partitioner = s.Brokers, s.Prefix, s.Topics, s.Groups, "sarama"
	return n
}

func TestTheNativeTransportKeepsTopicsOffsetsAndPartitions(t *testing.T) {
	t.Parallel()
	s := settings(t)
	s.Topics = map[string]string{wmtest.Topic: s.Prefix + "example.topic"}
	s.Groups = map[string]string{wmtest.Group: s.Prefix + "SubscriberReadModel"}
	before := wmtest.Open(t, s, transport.Needs{})
	const keys = "abcdefghijkl"
	publish := func(tr transport.Transport, round int) {
		for _, key := range keys {
			wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, wmtest.Event(fmt.Sprintf("%c%d", key, round))))
		}
	}

	publish(before, 1)
	sub, messages := wmtest.Join(t, before)
	partitions := make(map[string]int32)
	for range keys {
		msg := wmtest.Next(t, messages, "")
		partitions[transport.Key(msg)] = partitionOf(t, s, msg)
		msg.Ack()
	}
	wmtest.Must(t, sub.Drain(t.Context()))
	wmtest.Must(t, sub.Close())

	after := wmtest.Open(t, native(s), transport.Needs{})
	lag := func() int64 {
		n, err := after.(transport.Lagger).Lag(t.Context(), wmtest.Topic, wmtest.Group)
		wmtest.Must(t, err)
		return n
	}
	await.That(t, "the old group has committed", func() bool { return lag() == 0 })
	publish(after, 2)
	if n := lag(); n != int64(len(keys)) {
		t.Fatalf("the lag is %d, want %d", n, len(keys))
	}
	_, messages = wmtest.Join(t, after)
	for range keys {
		msg := wmtest.Next(t, messages, "")
		d, _ := transport.FromContext(msg.Context())
		if msg.UUID[1:] != "2" || d.Topic != wmtest.Topic || d.Group != wmtest.Group || d.Partition != partitions[d.Key] {
			t.Errorf("got %s as %+v, want a new event in partition %d", msg.UUID, d, partitions[d.Key])
		}
		msg.Ack()
	}
}

// partitionOf returns the partition that sarama chooses for the key of msg.
func partitionOf(t *testing.T, s *watermillkafka.Settings, msg *message.Message) int32 {
	keyed := wmkafka.NewWithPartitioningMarshaler(func(_ string, m *message.Message) (string, error) { return transport.Key(m), nil })
	rec, err := keyed.Marshal(wmtest.Topic, msg)
	wmtest.Must(t, err)
	number, err := wmkafka.DefaultSaramaSyncPublisherConfig().Producer.Partitioner(wmtest.Topic).Partition(rec, s.Create.Partitions)
	wmtest.Must(t, err)
	return number
}

func TestBothTransportsRefuseTheSameNames(t *testing.T) {
	t.Parallel()
	s := watermillkafka.Driver().(*watermillkafka.Settings)
	s.Brokers = []string{"kafka.invalid:9092"}
	s.Topics, s.Groups = map[string]string{"a": "same", "b": "same", "c": "no spaces"}, map[string]string{"d": ""}
	wmtest.Says(t, s.Check(), "topics.b", "topics.c", "groups.d")
	wmtest.Says(t, native(s).Check(), "topics.b", "topics.c", "groups.d")
}
