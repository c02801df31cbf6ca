package kafka_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/flow/roster"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

func (c *cluster) addPartition(t *testing.T, topic string) {
	t.Helper()
	if resp, err := c.admin.CreatePartitions(t.Context(), 1, topic); err != nil || resp.Error() != nil {
		t.Fatal(err, resp)
	}
}

// ownStamp marks a commit as one of Seambus.
const ownStamp = "seambus another-cluster 00"

// commitEnds commits the end of each partition for a group without members.
func (c *cluster) commitEnds(t *testing.T, group, topic, metadata string) {
	t.Helper()
	ends, err := c.admin.ListEndOffsets(t.Context(), topic)
	if err == nil {
		offsets := ends.Offsets()
		for number, o := range offsets[topic] {
			o.Metadata = metadata
			offsets[topic][number] = o
		}
		err = c.admin.CommitAllOffsets(t.Context(), group, offsets)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// awaitRefusal publishes a key that never moves, until the error has the text.
func awaitRefusal(t *testing.T, tr transport.Transport, topic, text string) {
	t.Helper()
	await.That(t, "the publisher says "+text, func() bool {
		err := tr.Publisher().Publish(topic, keyed(kafka.KeyOn(0, 6), "probe"))
		return errors.Is(err, transport.ErrTopicUnavailable) && strings.Contains(err.Error(), text)
	})
}

func TestKeysMoveToAddedPartitionsOnlyAfterEachGroupHasFinished(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, other, tr := c.mustTopic(t, 1), c.mustTopic(t, 1), c.watchful(t)
	finish := func(group string) {
		c.commitEnds(t, group, topic, ownStamp)
	}
	publish(t, tr, other, keyed("a", "a1"))
	c.commit(t, "audit", 0, other) // it is behind, but on another topic
	finish("billing")
	finish("mail")
	for partitions := 2; partitions <= 3; partitions++ {
		moving := kafka.KeyOn(partitions-1, partitions)
		publish(t, tr, topic, keyed(moving, "before"))
		c.addPartition(t, topic)
		for _, step := range [][2]string{{"billing", `groups ["billing" "mail"]`}, {"mail", `group "mail"`}} {
			group := step[0]
			awaitRefusal(t, tr, topic, "waiting for "+step[1])
			publish(t, tr, other, keyed(moving, "other topic"))
			publish(t, tr, topic, keyed("", "no key"))
			finish(group)
		}
		await.Success(t, "the keys go on", func() error { return tr.Publisher().Publish(topic, keyed(moving, "after")) })
	}
	wantHarm(t, tr, 0)
}

func TestGroupsOfOtherTopicsCostTheWaitForAddedPartitionsNoRequests(t *testing.T) {
	t.Parallel()
	const others = 200
	c := newFake(t)
	topic, other, tr := c.mustTopic(t, 1), c.mustTopic(t, 1), c.watchful(t)
	for n := range others {
		c.commit(t, fmt.Sprint("audit", n), 0, other)
	}
	c.commitEnds(t, "billing", topic, ownStamp)
	var checks, requests atomic.Int64
	c.fake.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		switch r.(type) {
		case *kmsg.ListGroupsRequest:
			checks.Add(1)
		case *kmsg.OffsetFetchRequest, *kmsg.DescribeGroupsRequest:
			requests.Add(1)
		}
		return nil, nil, false
	})
	publish(t, tr, topic, keyed("a", "a1"))
	c.addPartition(t, topic)
	awaitRefusal(t, tr, topic, `waiting for group "billing"`)
	if n, of := requests.Load(), checks.Load(); n > 3*of {
		t.Errorf("%d requests for groups in %d checks, want at most 3 in each", n, of)
	}
}

func TestForgottenGroupOfAnotherClientDoesNotStopKeysAfterAddedPartitions(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, tr := c.mustTopic(t, 1), c.watchful(t)
	c.commitEnds(t, "console-consumer-41", topic, "")
	publish(t, tr, topic, keyed("a", "a1"))
	c.addPartition(t, topic)
	awaitIncident(t, tr, transport.Disorder, `without waiting for group "console-consumer-41"`)
	await.Success(t, "the keys go on", func() error { return tr.Publisher().Publish(topic, keyed("a", "a2")) })
}

func TestLiveGroupsAreAwaitedOnlyWhereTheyReadEarlierRecords(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, tr := c.mustTopic(t, 1), c.watchful(t)
	c.commitEnds(t, "slow", topic, "")
	publish(t, tr, topic, keyed("a", "a1"))
	for group, clientID := range map[string]string{"slow": "java", "from-the-end": "java", "new-bus": "seambus" + roster.Label("db", "shop")} {
		var joined atomic.Bool
		member, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.ClientID(clientID), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
			kgo.OnPartitionsAssigned(func(context.Context, *kgo.Client, map[string][]int32) { joined.Store(true) }))
		if err != nil {
			t.Fatal(err)
		}
		defer member.Close()
		await.That(t, group+" has joined", joined.Load)
	}
	c.addPartition(t, topic)
	awaitRefusal(t, tr, topic, `waiting for groups ["new-bus" "slow"]`)
}

// A user who may describe the cluster gets the names of all groups, but not their commits.
func TestAForbiddenGroupDoesNotKeepKeysFromAddedPartitions(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, tr := c.mustTopic(t, 1), c.watchful(t)
	c.commit(t, "audit", 0, c.mustTopic(t, 1))
	c.fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.OffsetFetchResponse)
		resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "audit", ErrorCode: kerr.GroupAuthorizationFailed.Code}}
		return resp, nil, true
	})
	publish(t, tr, topic, keyed("a", "a1"))
	c.addPartition(t, topic)
	awaitIncident(t, tr, transport.Disorder, "from 1 to 2 partitions")
	await.Success(t, "the keys go on", func() error { return tr.Publisher().Publish(topic, keyed("a", "a2")) })
}

func TestPublisherThatSeesNoGroupReportsAddedPartitions(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, moving := c.mustTopic(t, 1), kafka.KeyOn(1, 2)
	running := c.watchful(t)
	publish(t, running, topic, keyed(moving, "1"))
	c.addPartition(t, topic)
	awaitIncident(t, running, transport.Disorder, "from 1 to 2 partitions")
	await.Success(t, "the keys go on", func() error { return running.Publisher().Publish(topic, keyed(moving, "2")) })
	for _, rec := range c.records(t, topic, 2) {
		if id := string(rec.Headers[0].Value); (id == "2") != (rec.Partition == 1) {
			t.Errorf("%s is in partition %d", id, rec.Partition)
		}
	}
}

// The publisher follows the manual: it starts after the partitions were added.
func TestAddedPartitionsAreRead(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	topic, moving, consumer := c.mustTopic(t, 1), kafka.KeyOn(1, 2), c.watchful(t)
	_, msgs := join(t, consumer, topic, topic, 4)
	for partition := range int32(2) {
		tr := c.watchful(t)
		publish(t, tr, topic, keyed(moving, "a"))
		wantHarm(t, tr, 0)
		tr.Close()
		msg := expect(t, msgs, "a")
		if d, _ := transport.FromContext(msg.Context()); d.Partition != partition {
			t.Errorf("the message is in partition %d, want %d", d.Partition, partition)
		}
		msg.Ack()
		if partition == 0 {
			c.addPartition(t, topic)
			await.That(t, "the broker lists the partition", func() bool {
				topics, _ := c.admin.ListEndOffsets(t.Context(), topic)
				return len(topics[topic]) == 2 && topics.Error() == nil
			})
		}
	}
	wantHarm(t, consumer, 0)
}

func (c *cluster) openWith(t *testing.T, change func(*kafka.Settings)) transport.Transport {
	t.Helper()
	s := kafka.Driver().(*kafka.Settings)
	s.Brokers = c.brokers
	change(s)
	tr, err := s.Open(t.Context(), transport.Needs{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tr.Close() })
	return tr
}

func TestDefaultPartitionerRefusesATopicWhoseKeysAnotherClientHasPlaced(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	with := func(partitioner string) transport.Transport {
		return c.openWith(t, func(s *kafka.Settings) {
			if partitioner != "" {
				s.Partitioner = partitioner
			}
		})
	}
	for _, tc := range []struct {
		earlier, later string
		keys           int
		refused        bool
	}{
		{"sarama", "", 10, true},
		{"sarama", "", 9, false},
		{"sarama", "sarama", 10, false},
		{"sarama", "java", 10, false},
		{"java", "", 10, false},
		{"librdkafka", "", 10, true},
		{"librdkafka", "librdkafka", 10, false},
	} {
		topic, earlier, later := c.mustTopic(t, 4), with(tc.earlier), with(tc.later)
		for n := range tc.keys {
			publish(t, earlier, topic, keyed(fmt.Sprint("order-", n), "earlier"))
		}
		for range 2 {
			err := later.Publisher().Publish(topic, keyed("order-0", "later"))
			refused := errors.Is(err, transport.ErrTopicUnavailable) && strings.Contains(err.Error(), "partitioner: "+tc.earlier)
			if refused != tc.refused || !refused && err != nil {
				t.Errorf("%+v: got %v", tc, err)
			}
		}
	}
}

func TestDefaultPartitionerIsKeptIfSeveralClientsFitTheKeys(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, earlier := c.mustTopic(t, 2), c.openWith(t, func(s *kafka.Settings) { s.Partitioner = "librdkafka" })
	for n, keys := 0, 0; keys < 12; n++ {
		if key := fmt.Sprint("order-", n); partition.Of(key, 2) == int(crc32.ChecksumIEEE([]byte(key))%2) {
			publish(t, earlier, topic, keyed(key, "earlier"))
			keys++
		}
	}
	publish(t, c.open(t), topic, keyed("order-0", "later"))
}

// The CRC-32 of 123456789 is 0xCBF43926, which has the highest bit set.
func TestPartitionerLibrdkafkaUsesTheUnsignedChecksumOfTheKey(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 7)
	publish(t, c.openWith(t, func(s *kafka.Settings) { s.Partitioner = "librdkafka" }), topic, keyed("123456789", "a"))
	if got := c.records(t, topic, 1)[0].Partition; got != 0xCBF43926%7 {
		t.Errorf("the key is in partition %d, want %d", got, 0xCBF43926%7)
	}
}

func TestNewTopicHasTwoCopiesOfEachRecordIfTheClusterAllowsIt(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		brokers        int
		byDefault, set int16  // replicas
		want           string // in the request
	}{
		{3, 1, 0, "3 min.insync.replicas=2"},
		{3, 3, 0, "-1 min.insync.replicas=2"},
		{3, 2, 0, "-1"},
		{3, 3, 1, "1"},
		{2, 1, 0, "-1"},
	} {
		c, asked := newFake(t, kfake.NumBrokers(tc.brokers)), make(chan string, 1)
		c.fake.ControlKey(int16(kmsg.CreateTopics), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.fake.KeepControl()
			req := r.(*kmsg.CreateTopicsRequest)
			topic := req.Topics[0]
			if req.ValidateOnly { // the fake has no setting for the default
				resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
				resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ReplicationFactor: cmp.Or(tc.set, tc.byDefault)}}
				return resp, nil, true
			}
			text := fmt.Sprint(topic.ReplicationFactor)
			for _, config := range topic.Configs {
				if config.Name == "min.insync.replicas" {
					text += " " + config.Name + "=" + *config.Value
				}
			}
			asked <- text
			return nil, nil, false
		})
		publish(t, c.openWith(t, func(s *kafka.Settings) { s.Create = &kafka.TopicSettings{Replication: tc.set} }), "orders", keyed("a", "a1"))
		if got := <-asked; got != tc.want {
			t.Errorf("%+v: got %q", tc, got)
		}
	}
}
