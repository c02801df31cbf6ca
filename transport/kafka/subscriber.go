package kafka

import (
	"context"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// groupSubscriber receives messages for one group. All subscribers of a transport in one group are one
// member of this group.
type groupSubscriber struct{ member *delivery.Subscriber }

var _ transport.Subscriber = (*groupSubscriber)(nil)

// Subscribe starts to receive messages of topic. It returns an error if the topic is missing and
// may not be created, or if this user may not read the topic or join the group. The channel is
// closed when ctx ends, or by Close of the subscriber or the transport.
func (s *groupSubscriber) Subscribe(ctx context.Context, topic string) (<-chan *message.Message, error) {
	return s.member.Subscribe(ctx, topic)
}

// Drain stops receiving, waits for the messages in flight until ctx ends, and commits what is
// finished; see [transport.Subscriber].
func (s *groupSubscriber) Drain(ctx context.Context) error { return s.member.Drain(ctx) }

// Close cancels the contexts of messages in flight with [transport.ErrShutdown] and gives the
// messages back. It commits what is finished and closes the channels. The last subscriber of a
// group leaves it.
func (s *groupSubscriber) Close() error {
	s.member.Close()
	return nil
}

// source gives one subscription access to the lanes of its topic. All subscriptions of the group in
// this process share these lanes.
type source struct {
	*stream
	sub *delivery.Subscription
}

// open checks that the topic exists and that this user may read it, and joins the group.
func (t *kafkaTransport) open(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
	topic, group := t.cfg.names().Topic(sub.Topic()), t.cfg.names().Group(sub.Group())
	var back *comeback
	check := func() (err error) {
		if err = errors.Join(t.topics.check(ctx, topic, rightRead), checkGroup(ctx, t.client, group)); err == nil {
			back, err = t.findComeback(ctx, group)
		}
		return err
	}
	if err := t.reach(ctx, check); err != nil {
		return nil, err
	}
	t.warnOfPartialCommits(ctx, topic, group)
	unlock, err := t.lockGroup(ctx, group)
	if err != nil {
		return nil, err
	}
	defer unlock()
	st, err := t.join(group, topic, sub, back)
	if err != nil {
		return nil, err
	}
	sub.OnSlowStop(st.stopSoon)
	sub.OnStandby(func(ctx context.Context) { st.standBy(ctx, sub) })
	return &source{st, sub}, nil
}

// Next returns the next message. Its partition may already be revoked; [claim.Begin] checks this.
func (s *source) Next(ctx context.Context) (delivery.Claim, error) {
	taken, err := s.lanes.Take(ctx)
	if err != nil {
		return nil, err
	}
	taken.Item.deliveries++
	return claim{taken}, nil
}

// Flush commits the finished records. After the deadline of the drain it uses half of the remaining
// time, so that the member can still leave its group.
func (s *source) Flush(ctx context.Context) error {
	late, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopping.Grace/2, cancel) })()
	commit := s.member.commitNow
	if s.member.stops(s.topic) {
		commit = s.member.commitBetweenRebalances
	}
	return commit(late)
}

// Leave ends the subscription. After the last one of a topic, the member stops consuming the topic;
// after the last topic, it leaves the group.
func (s *source) Leave() {
	ctx, cancel := s.sub.Leaving()
	defer cancel()
	s.member.leave(ctx, s.stream, s.sub)
}

// Crash stops the whole member like a killed process.
func (s *source) Crash() { s.member.crash() }

// entry is a record in a lane.
type entry struct {
	*kgo.Record
	assigned   *assignment
	deliveries int // number of deliveries in this assignment
}

// claim is a record that a worker handles.
type claim struct{ *partition.Taken[entry] }

func (c claim) Message(d *transport.Delivery) *message.Message {
	d.Key, d.Partition, d.Deliveries = c.Key[min(prefixBytes, len(c.Key)):], c.Item.Partition, c.Item.deliveries
	d.Published, d.Full = published(c.Item.Record), c.Item.assigned.full.Load()
	return decode(c.Item.Record)
}

// Begin returns false if the partition is being released. Then the record is dropped here, and the
// next owner of the partition handles it.
func (c claim) Begin() bool {
	if c.Item.assigned.enter() {
		return true
	}
	c.Done()
	return false
}

func (c claim) Ack() {
	c.Item.assigned.finish(c.Item.Record)
	c.Done()
	c.Item.assigned.left()
}

func (c claim) Nack(delay time.Duration) {
	c.Item.assigned.watch.Nacked()
	c.Retry(min(delay, brokers.KafkaDelay))
	c.Item.assigned.left()
}

// Return puts the record back into its lane. The delivery is not counted.
func (c claim) Return(error) {
	c.Item.deliveries--
	c.Retry(0)
	c.Item.assigned.left()
}
