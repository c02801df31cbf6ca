package kafka_test

import (
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/tests"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// This is Watermill's test suite for all transports. Its messages have no key, so the tests of
// order use a publisher that gives all messages the same key. The suite needs topics to be created
// on demand, and one connection for each subscriber. It runs in short mode, because otherwise it
// opens connections for fifty subscribers of one topic. Its waits are limited to 15 seconds or
// less, so make test leaves it out.
func TestWatermillSuite(t *testing.T) {
	t.Parallel()
	testlevel.All(t)
	c := newCluster(t)
	tests.TestPubSub(t, tests.Features{
		ConsumerGroups: true,
		Persistent:     true,
		ForceShort:     true,
	}, pubSub(c, ""), groupPubSub(c, ""))
}

func TestWatermillSuiteInOrder(t *testing.T) {
	t.Parallel()
	testlevel.All(t)
	c := newCluster(t)
	tests.TestPubSub(t, tests.Features{
		ConsumerGroups:  true,
		Persistent:      true,
		GuaranteedOrder: true,
		ForceShort:      true,
	}, pubSub(c, "key"), groupPubSub(c, "key"))
}

func pubSub(c *cluster, key string) tests.PubSubConstructor {
	var groups sync.Map // by test, so that one test does not cause rebalances in another
	return func(t *testing.T) (message.Publisher, message.Subscriber) {
		t.Helper()
		group, _ := groups.LoadOrStore(t, unique("group-"))
		return groupPubSub(c, key)(t, group.(string))
	}
}

func groupPubSub(c *cluster, key string) tests.ConsumerGroupPubSubConstructor {
	return func(t *testing.T, group string) (message.Publisher, message.Subscriber) {
		t.Helper()
		tr := c.open(t, kafka.WithTopicCreation(kafka.TopicConfig{Partitions: 4}))
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group})
		if err != nil {
			t.Fatal(err)
		}
		return keyPublisher{tr.Publisher(), key}, sub
	}
}

// keyPublisher gives every message one key.
type keyPublisher struct {
	message.Publisher
	key string
}

func (p keyPublisher) Publish(topic string, msgs ...*message.Message) error {
	copies := make([]*message.Message, len(msgs))
	for i, m := range msgs {
		copies[i] = m.CopyWithContext()
		if p.key != "" {
			copies[i].Metadata[event.MetaPartitionKey] = p.key
		}
	}
	return p.Publisher.Publish(topic, copies...)
}
