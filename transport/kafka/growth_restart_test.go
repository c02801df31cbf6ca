package kafka_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// orders returns one message for each of n keys.
func orders(n int) (msgs []*message.Message) {
	for i := range n {
		msgs = append(msgs, keyed(fmt.Sprint("order-", i), fmt.Sprint("event-", i)))
	}
	return msgs
}

// publishAndExit publishes like a process that ends afterwards.
func (c *cluster) publishAndExit(t *testing.T, topic string, msgs ...*message.Message) error {
	t.Helper()
	tr := c.open(t)
	defer tr.Close()
	return tr.Publisher().Publish(topic, msgs...)
}

// backlog returns a topic with one unread event for each key. The stopped group billing has yet to read them.
func (c *cluster) backlog(t *testing.T, partitions int32, keys int) string {
	t.Helper()
	topic := c.mustTopic(t, partitions)
	c.commitEnds(t, "billing", topic, ownStamp)
	wantPublished(t, c.publishAndExit(t, topic, orders(keys)...))
	return topic
}

func wantPublished(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantWaitFor(t *testing.T, err error, text string) {
	t.Helper()
	if !errors.Is(err, transport.ErrTopicUnavailable) || !strings.Contains(err.Error(), "waiting for "+text) {
		t.Fatalf("got %v, want a wait for %s", err, text)
	}
}

func TestPublisherThatStartsAfterPartitionsWereAddedWaitsForTheGroups(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.backlog(t, 2, 40)
	for partitions := 3; partitions <= 4; partitions++ {
		c.commitEnds(t, "mail", topic, ownStamp)
		c.addPartition(t, topic)
		tr := c.watchful(t)
		for _, other := range []transport.Transport{tr, c.openWith(t, func(s *kafka.Settings) { s.Partitioner = "java" })} {
			wantWaitFor(t, other.Publisher().Publish(topic, orders(40)...), `group "billing"`)
			publish(t, other, topic, keyed("", "no key"))
		}
		wantWaitFor(t, c.publishAndExit(t, topic, orders(1)...), `group`)
		await.That(t, "the keys go on", func() bool {
			c.commitEnds(t, "billing", topic, ownStamp)
			c.commitEnds(t, "mail", topic, ownStamp)
			return tr.Publisher().Publish(topic, orders(1)...) == nil
		})
		publish(t, tr, topic, orders(400)...)
		if ends, err := c.admin.ListEndOffsets(t.Context(), topic); err != nil || ends[topic][int32(partitions-1)].Offset < 50 {
			t.Fatalf("the keys do not use the new partition: %v, %v", ends, err)
		}
		wantHarm(t, tr, 0)
		tr.Close()
	}
}

// A relay on standby has checked the topic at startup, long before its first event.
func TestPublisherThatTakesOverAfterPartitionsWereAddedWaitsForTheGroups(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 2)
	c.commitEnds(t, "billing", topic, ownStamp)
	s := kafka.Driver().(*kafka.Settings)
	s.Brokers = c.brokers
	standby, err := s.Open(t.Context(), transport.Needs{Publishes: []string{topic}})
	if err != nil {
		t.Fatal(err)
	}
	defer standby.Close()
	wantPublished(t, c.publishAndExit(t, topic, orders(40)...))
	c.addPartition(t, topic)
	standby.(*kafka.Transport).WatchTopics(t.Context())
	wantWaitFor(t, standby.Publisher().Publish(topic, orders(40)...), `group "billing"`)
}

func TestNewPublisherWaitsForAGroupThatIsBehindInOneOfManyPartitions(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.backlog(t, 32, 400)
	c.addPartition(t, topic)
	for stuck := range int32(4) {
		c.commitEnds(t, "billing", topic, ownStamp)
		if err := c.admin.CommitAllOffsets(t.Context(), "billing", kadm.Offsets{topic: {stuck: {Topic: topic, Partition: stuck, LeaderEpoch: -1}}}); err != nil {
			t.Fatal(err)
		}
		wantWaitFor(t, c.publishAndExit(t, topic, orders(1)...), `group "billing"`)
	}
}

func TestAbandonedGroupIsReportedUntilItsOffsetsAreDeleted(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.backlog(t, 2, 40)
	c.addPartition(t, topic)
	tr := c.watchful(t)
	tr.SetStallLimit(0)
	wantWaitFor(t, tr.Publisher().Publish(topic, orders(1)...), `group "billing"`)
	awaitIncident(t, tr, transport.Stall, "kafka-consumer-groups.sh")
	if resp, err := c.admin.DeleteOffsets(t.Context(), "billing", kadm.TopicsSet{topic: {0: {}, 1: {}}}); err != nil || resp.Error() != nil {
		t.Fatal(err, resp)
	}
	await.Success(t, "the keys go on", func() error { return tr.Publisher().Publish(topic, orders(1)...) })
}

// Each process publishes once and exits, so even a short wait would stop it forever.
func TestNewPublisherDoesNotWaitWithoutAnUnreadEventOfAMovedKey(t *testing.T) {
	t.Parallel()
	grown := func(t *testing.T, c *cluster) string {
		topic := c.backlog(t, 2, 40)
		c.addPartition(t, topic)
		return topic
	}
	for name, prepare := range map[string]func(*testing.T, *cluster) (topic string){
		"no partition was added": func(t *testing.T, c *cluster) string { return c.backlog(t, 64, 12) },
		"the groups have caught up": func(t *testing.T, c *cluster) string {
			topic := grown(t, c)
			c.commitEnds(t, "billing", topic, ownStamp)
			return topic
		},
		"a group stops after it has caught up, and another outbox publishes keys that stay": func(t *testing.T, c *cluster) string {
			topic := grown(t, c)
			c.commitEnds(t, "billing", topic, ownStamp)
			for _, msg := range orders(20) {
				if key := transport.Key(msg); partition.Of(key, 2) == partition.Of(key, 3) {
					wantPublished(t, c.publishAndExit(t, topic, msg))
				}
			}
			return topic
		},
		"a group stops after it has caught up, and another outbox moves the keys": func(t *testing.T, c *cluster) string {
			topic := grown(t, c)
			c.commitEnds(t, "billing", topic, ownStamp)
			wantPublished(t, c.publishAndExit(t, topic, orders(40)...))
			return topic
		},
		"the topic was recreated with more partitions": func(t *testing.T, c *cluster) string {
			topic := c.backlog(t, 1, 40)
			c.deleteTopic(t, topic)
			c.createAgain(t, topic)
			c.addPartition(t, topic)
			return topic
		},
		"only a console consumer is behind": func(t *testing.T, c *cluster) string {
			topic := grown(t, c)
			c.commit(t, "billing", 0, topic)
			return topic
		},
		"another client has placed the keys": func(t *testing.T, c *cluster) string {
			topic := c.mustTopic(t, 12)
			c.commitEnds(t, "billing", topic, ownStamp)
			publish(t, c.openWith(t, func(s *kafka.Settings) { s.Partitioner = "librdkafka" }), topic, orders(1)...)
			return topic
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newFake(t)
			topic := prepare(t, c)
			for range 2 {
				tr := c.open(t)
				publish(t, tr, topic, orders(40)...)
				wantHarm(t, tr, 0)
			}
		})
	}
}

func TestTenKeysOfOtherProducersShowThatPartitionsWereAdded(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	few, enough := c.backlog(t, 2, 9), c.backlog(t, 2, 10)
	c.addPartition(t, few)
	c.addPartition(t, enough)
	wantPublished(t, c.publishAndExit(t, few, orders(1)...))
	wantWaitFor(t, c.publishAndExit(t, enough, orders(1)...), `group "billing"`)
}

func TestOneKeyOfABusShowsThatPartitionsWereAdded(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	hot := orders(40)[slices.IndexFunc(orders(40), func(msg *message.Message) bool {
		return partition.Of(transport.Key(msg), 2) != partition.Of(transport.Key(msg), 3)
	})]
	hot.Metadata[event.MetaSpecVersion] = "1.0"
	grown, same := c.backlog(t, 2, 0), c.backlog(t, 3, 0)
	for _, topic := range []string{grown, same} {
		wantPublished(t, c.publishAndExit(t, topic, hot))
	}
	c.addPartition(t, grown)
	wantWaitFor(t, c.publishAndExit(t, grown, hot), `group "billing"`)
	wantPublished(t, c.publishAndExit(t, same, hot))
}

func TestPublisherLooksForAddedPartitionsOnlyOnce(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, tr := c.backlog(t, 2, 40), c.open(t)
	var groups, offsets atomic.Int64
	c.fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		switch r.(type) {
		case *kmsg.ListGroupsRequest:
			groups.Add(1)
		case *kmsg.ListOffsetsRequest:
			offsets.Add(1)
		}
		return nil, nil, false
	})
	publish(t, tr, topic, orders(2)...)
	first := offsets.Load()
	for range 3 {
		publish(t, tr, topic, orders(2)...)
	}
	if groups.Load() != 0 || offsets.Load() != first {
		t.Errorf("%d requests for groups, and %d for offsets after the first call, want none", groups.Load(), offsets.Load()-first)
	}
}
