package kafka_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/kafka"
)

// rebalancing reports whether a rebalance waits for members of the group.
func (c *cluster) rebalancing(t *testing.T, group string) bool {
	t.Helper()
	described, err := c.admin.DescribeGroups(t.Context(), group)
	if err != nil {
		t.Fatal(err)
	}
	return described[group].State == "PreparingRebalance"
}

// another adds a member to the group. The member is a plain franz-go client.
func (c *cluster) another(t *testing.T, topic, group string, opts ...kgo.Opt) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	client, err := kgo.NewClient(append(opts, kgo.WithContext(ctx), kgo.SeedBrokers(c.brokers...), kgo.ConsumeTopics(topic), kgo.ConsumerGroup(group),
		kgo.Balancers(kgo.CooperativeStickyBalancer()), kgo.HeartbeatInterval(100*time.Millisecond), kgo.DisableAutoCommit())...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel() // otherwise Close would wait for members that have left
		client.Close()
	})
}

// hang starts a rebalance and lets it wait for another member, which does not give up its
// partitions until release is called.
func (c *cluster) hang(t *testing.T, tr *kafka.Transport, group string) (release func()) {
	t.Helper()
	topic := c.mustTopic(t, 4)
	held, assigned := make(chan struct{}), make(chan struct{})
	release = sync.OnceFunc(func() { close(held) })
	var once sync.Once
	var holding atomic.Bool
	c.another(t, topic, group, kgo.RebalanceTimeout(2*patience), kgo.SessionTimeout(2*patience),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, parts map[string][]int32) {
			if len(parts) > 0 {
				once.Do(func() { close(assigned) })
			}
		}),
		kgo.OnPartitionsRevoked(func(context.Context, *kgo.Client, map[string][]int32) {
			if holding.Load() {
				<-held // like a member with slow handlers
			}
		}))
	<-assigned
	await.That(t, "the rebalance is over", func() bool {
		described, err := c.admin.DescribeGroups(t.Context(), group)
		return err == nil && described[group].State == "Stable"
	})
	holding.Store(true)
	member, waits := tr.MemberID(group), make(chan struct{})
	var joins sync.Once
	c.fake.ControlKey(int16(kmsg.JoinGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.fake.KeepControl()
		if r.(*kmsg.JoinGroupRequest).MemberID == member {
			joins.Do(func() { close(waits) })
		}
		return nil, nil, false
	})
	c.another(t, topic, group) // the first member must give it a partition
	t.Cleanup(release)         // before both members are closed
	<-waits
	if !c.rebalancing(t, group) {
		t.Fatal("the group is not in a rebalance")
	}
	return release
}

// While a rebalance waits for another member, the broker accepts no commits, and the client's calls
// would block.
func TestShutdownDoesNotWaitForOtherMembers(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 1)
	// With these times a member that waits for the rebalance outlasts the test's patience.
	tr := c.open(t, kafka.WithSessionTimeout(2*patience), kafka.WithRevokeGrace(2*patience))
	sub, msgs := join(t, tr, topic, topic, 4)
	publish(t, tr, topic, keyed("k", "k0"), keyed("k", "k1"))
	expect(t, msgs, "k0").Ack()
	m := expect(t, msgs, "k1")
	c.hang(t, tr, topic)
	m.Ack()
	member := tr.MemberID(topic)
	await.Work(300 * time.Millisecond) // a commit has begun
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	results := make(chan error, 2)
	go func() {
		results <- sub.Drain(ctx)
		results <- sub.Close()
	}()
	if err := await.Receive(t, "Drain returns", results); err != nil {
		t.Errorf("no handler was running, but Drain has returned %v", err)
	}
	if err := await.Receive(t, "Close returns", results); err != nil {
		t.Error(err)
	}
	await.That(t, "the member has left the group", func() bool {
		described, err := c.admin.DescribeGroups(t.Context(), topic)
		return err == nil && !slices.ContainsFunc(described[topic].Members, func(m kadm.DescribedGroupMember) bool { return m.MemberID == member })
	})
}

// The client assigns the partition again without revoking it first, and still remembers the pause.
// The new subscription must still get all messages.
func TestPauseEndsWithItsSubscription(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic, kept := c.mustTopic(t, 1), c.mustTopic(t, 1)
	tr := c.open(t, kafka.WithSessionTimeout(time.Minute), kafka.WithMaxWaiting(20))
	join(t, tr, kept, topic, 4)
	sub, msgs := join(t, tr, topic, topic, 4)
	for i := range 100 {
		publish(t, tr, topic, keyed("k", fmt.Sprint(i)))
	}
	expect(t, msgs, "0") // stays unfinished
	await.That(t, "the partition is paused", func() bool { return tr.Paused(topic, topic, 0) })
	release := c.hang(t, tr, topic)
	if err := sub.Close(); err != nil {
		t.Fatal(err)
	}
	_, again := join(t, tr, topic, topic, 4)
	release()
	for i := range 100 {
		expect(t, again, fmt.Sprint(i)).Ack()
	}
}

// Three slow keys fill one partition and occupy three of four workers. The fourth worker must
// handle the other partition.
func TestSlowKeysDoNotStopOtherPartitions(t *testing.T) {
	t.Parallel()
	c := newFake(t)
	topic := c.mustTopic(t, 2)
	tr := c.open(t, kafka.WithMaxWaiting(20))
	keys := []string{keyOn(0)}
	for len(keys) < 3 {
		keys = append(keys, keyOn(0, keys...))
	}
	var msgs []*message.Message
	for i := range 100 {
		for _, k := range keys {
			msgs = append(msgs, keyed(k, fmt.Sprint(k, i)))
		}
	}
	publish(t, tr, topic, msgs...)
	_, out := join(t, tr, topic, topic, 4)
	for range keys {
		next(t, out) // stays unfinished
	}
	await.That(t, "the partition is full", func() bool { return tr.Held(topic, topic, 0) >= 20 })
	publish(t, tr, topic, keyed(keyOn(1), "other"))
	expect(t, out, "other").Ack()
}
