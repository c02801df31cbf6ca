package released_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/released"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func TestReleasedRecordsAreRead(t *testing.T) {
	t.Parallel()
	released.Messages(t, "kafka", func(t *testing.T, events []*event.Envelope, records []*kgo.Record) {
		cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
		check(t, err)
		defer cluster.Close()
		producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("orders"))
		check(t, err)
		defer producer.Close()
		check(t, producer.ProduceSync(t.Context(), records...).FirstErr())

		settings := kafka.Driver().(*kafka.Settings)
		settings.Brokers = cluster.ListenAddrs()
		broker, err := settings.Open(t.Context(), transport.Needs{})
		check(t, err)
		defer func() { check(t, broker.Close()) }()
		sub, err := broker.Subscriber(transport.SubscriberConfig{Group: "billing"})
		check(t, err)
		messages, err := sub.Subscribe(t.Context(), "orders")
		check(t, err)
		released.Receive(t, events, messages)
	})
}
