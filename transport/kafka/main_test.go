package kafka_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/kafkatest"
	"github.com/seambus/seambus/transport/kafka"
)

func TestMain(m *testing.M) {
	// The plain watermill-kafka service of the interoperability test uses a metrics library whose
	// ticker never stops. Watermill's test suite blocks in its multiplier if a rebalance repeats a
	// message after the test has stopped reading.
	const multiplier = "github.com/ThreeDotsLabs/watermill/internal/subscriber.(*multiplier).Subscribe"
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/rcrowley/go-metrics.(*meterArbiter).tick"),
		goleak.IgnoreAnyFunction(multiplier+".func2"), goleak.IgnoreAnyFunction(multiplier+".func3"))
}

// cluster is the Kafka cluster of a test.
type cluster struct {
	brokers []string
	fake    *kfake.Cluster // nil on a real one
	admin   *kadm.Client
}

// unique returns a name that no other test uses, also in other runs.
func unique(prefix string) string {
	return fmt.Sprintf("%s%016x", prefix, rand.Uint64())
}

// newCluster returns a new cluster in this process in make test, and otherwise the real cluster if
// there is one. Other tests use that too, so the names of topics and groups must be unique.
func newCluster(t testing.TB) *cluster {
	t.Helper()
	if brokers := kafkatest.RealBrokers(); brokers != nil {
		return withAdmin(t, &cluster{brokers: brokers})
	}
	return newFake(t)
}

// newFake returns a cluster in this process, for tests that need faults which a test cannot cause
// in a real cluster.
func newFake(t testing.TB, opts ...kfake.Opt) *cluster {
	t.Helper()
	fake, err := kfake.NewCluster(append([]kfake.Opt{
		kfake.NumBrokers(1), kfake.GroupMinSessionTimeout(100 * time.Millisecond), kfake.DefaultNumPartitions(4),
	}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(fake.Close)
	return withAdmin(t, &cluster{brokers: fake.ListenAddrs(), fake: fake})
}

// restartableFake returns a cluster in this process, and a function that stops it and starts a new
// one on its files and its port.
func restartableFake(t *testing.T) (c *cluster, restart func()) {
	t.Helper()
	port := netip.MustParseAddrPort(freeAddress(t)).Port()
	opts := []kfake.Opt{kfake.DataDir(t.TempDir()), kfake.Ports(int(port))}
	c = newFake(t, opts...)
	return c, func() {
		c.fake.Close()
		c.fake = newFake(t, opts...).fake
	}
}

func withAdmin(t testing.TB, c *cluster) *cluster {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	c.admin = kadm.NewClient(client)
	return c
}

// topic creates a topic that no other test uses.
func (c *cluster) topic(ctx context.Context, partitions int32) (string, error) {
	name := unique("t")
	resp, err := c.admin.CreateTopic(ctx, partitions, 1, nil, name)
	if err == nil {
		err = resp.Err
	}
	return name, err
}

func (c *cluster) mustTopic(t testing.TB, partitions int32) string {
	t.Helper()
	name, err := c.topic(t.Context(), partitions)
	if err != nil {
		t.Fatal(err)
	}
	c.awaitTopic(t, name)
	return name
}

// awaitTopic waits until the broker knows a new topic. It learns of it later than the controller.
func (c *cluster) awaitTopic(t testing.TB, name string) {
	t.Helper()
	await.Success(t, "the broker knows the topic", func() error {
		configs, err := c.admin.DescribeTopicConfigs(t.Context(), name)
		if err != nil {
			return err
		}
		return configs[0].Err
	})
}

// quick sets short intervals, so that a member notices a rebalance soon. The session is long, so
// that a busy machine does not end it. After a crash a test calls [cluster.endSessions].
func quick(opts ...kafka.Option) []kafka.Option {
	return append([]kafka.Option{
		kafka.WithSessionTimeout(30 * time.Second), kafka.WithHeartbeat(250 * time.Millisecond),
		kafka.WithCommitInterval(50 * time.Millisecond), kafka.WithRevokeGrace(200 * time.Millisecond),
	}, opts...)
}

// endSessions removes the members with the default client id from a group.
func (c *cluster) endSessions(t testing.TB, group string) {
	t.Helper()
	kafkatest.EndSessions(t, c.brokers, group, settings(c).ClientID)
}

func (c *cluster) open(t testing.TB, opts ...kafka.Option) *kafka.Transport {
	t.Helper()
	tr, err := kafka.New(t.Context(), c.brokers, quick(opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tr.Close(); err != nil {
			t.Error(err)
		}
	})
	return tr
}

// committed returns the group's committed offset, or -1.
func (c *cluster) committed(t testing.TB, group, topic string, partition int32) int64 {
	t.Helper()
	offsets, err := c.admin.FetchOffsets(context.WithoutCancel(t.Context()), group)
	if err != nil {
		t.Fatal(err)
	}
	if o, ok := offsets.Lookup(topic, partition); ok {
		return o.At
	}
	return -1
}

// commit stores an offset for each partition of the topics. The group must have no member.
func (c *cluster) commit(t testing.TB, group string, offset int64, topics ...string) {
	t.Helper()
	details, err := c.admin.ListTopics(t.Context(), topics...)
	if err != nil {
		t.Fatal(err)
	}
	offsets := make(kadm.Offsets)
	details.EachPartition(func(p kadm.PartitionDetail) { offsets.AddOffset(p.Topic, p.Partition, offset, -1) })
	if err := c.admin.CommitAllOffsets(t.Context(), group, offsets); err != nil {
		t.Fatal(err)
	}
}

// keyed returns a message with this key. Its UUID and payload are id.
func keyed(key, id string) *message.Message {
	msg := message.NewMessage(id, []byte(id))
	if key != "" {
		msg.Metadata[event.MetaPartitionKey] = key
	}
	return msg
}

func publish(t testing.TB, tr transport.Transport, topic string, msgs ...*message.Message) {
	t.Helper()
	if err := tr.Publisher().Publish(topic, msgs...); err != nil {
		t.Fatal(err)
	}
}

func join(t testing.TB, tr transport.Transport, topic, group string, concurrency int) (transport.Subscriber, <-chan *message.Message) {
	t.Helper()
	return joinWith(t.Context(), t, tr, topic, group, concurrency)
}

func joinWith(ctx context.Context, t testing.TB, tr transport.Transport, topic, group string, concurrency int) (transport.Subscriber, <-chan *message.Message) {
	t.Helper()
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: concurrency})
	if err != nil {
		t.Fatal(err)
	}
	msgs, err := sub.Subscribe(ctx, topic)
	if err != nil {
		t.Fatal(err)
	}
	return sub, msgs
}

// patience is the longest wait for something that must happen. It is long for busy machines; a
// passing test rarely waits that long.
const patience = 2 * time.Minute

// next returns the next message.
func next(t testing.TB, msgs <-chan *message.Message) *message.Message {
	t.Helper()
	m := await.Receive(t, "a message", msgs)
	if m == nil {
		t.Fatal("the channel was closed")
	}
	return m
}

// expect returns the next message, and fails the test if its UUID is not id.
func expect(t testing.TB, msgs <-chan *message.Message, id string) *message.Message {
	t.Helper()
	m := next(t, msgs)
	if m.UUID != id {
		t.Fatalf("got %s, want %s", m.UUID, id)
	}
	return m
}

// settling is a transport whose Subscribe returns only when the group has assigned all partitions
// of the topic. Tests with several members must start after that.
type settling struct {
	*kafka.Transport
	cluster          *cluster
	prefix, clientID string
	gate             *kafka.Gate
}

func (s settling) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := s.Transport.Subscriber(cfg)
	return settlingSubscriber{sub, s, cfg.Group}, err
}

type settlingSubscriber struct {
	transport.Subscriber
	settling settling
	group    string
}

func (s settlingSubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	msgs, err := s.Subscriber.Subscribe(ctx, topic)
	if err != nil {
		return nil, err
	}
	if !await.Until(func() bool { return s.settling.settled(ctx, s.group, topic) }) {
		return nil, fmt.Errorf("group %s did not assign all partitions of topic %s in time", s.group, topic)
	}
	return msgs, nil
}

// settled reports whether the transport's member has its share of the topic.
func (s settling) settled(ctx context.Context, group, topic string) bool {
	return s.cluster.divided(ctx, s.prefix+group, s.prefix+topic, s.MemberID(s.prefix+group))
}

// divided reports whether all partitions of the topic are assigned, and each subscribed member,
// including the given member, has at least one.
func (c *cluster) divided(ctx context.Context, group, topic, member string) bool {
	described, err := c.admin.DescribeGroups(ctx, group)
	g := described[group]
	if err != nil || g.State != "Stable" {
		return false
	}
	all, joined := 0, false
	for _, m := range g.Members {
		wants, ok := m.Join.AsConsumer()
		if !ok || !slices.Contains(wants.Topics, topic) {
			continue
		}
		has, ok := m.Assigned.AsConsumer()
		part := 0
		for _, t := range has.Topics {
			if ok && t.Topic == topic {
				part = len(t.Partitions)
			}
		}
		if part == 0 {
			return false
		}
		all += part
		joined = joined || m.MemberID == member
	}
	details, err := c.admin.ListTopics(ctx, topic)
	return err == nil && joined && all == len(details[topic].Partitions)
}

// produce sends records like another producer, without this module.
func (c *cluster) produce(t testing.TB, recs ...*kgo.Record) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if err := client.ProduceSync(t.Context(), recs...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// records returns the first n records of a topic, read without this module.
func (c *cluster) records(t testing.TB, topic string, n int) (recs []*kgo.Record) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.brokers...), kgo.ConsumeTopics(topic),
		kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for len(recs) < n && ctx.Err() == nil {
		recs = append(recs, client.PollFetches(ctx).Records()...)
	}
	if len(recs) != n {
		t.Fatalf("topic %s has %d records, want %d", topic, len(recs), n)
	}
	return recs
}

// reader joins a new group, which begins at the earliest record.
func (c *cluster) reader(t testing.TB, topic string) (transport.Subscriber, <-chan *message.Message) {
	t.Helper()
	return join(t, c.open(t), topic, unique("reader-"), 1)
}
