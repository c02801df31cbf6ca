package memory

import (
	"context"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
)

// queue holds the messages of one group. Each kind of broker has its own implementation.
type queue interface {
	// add appends a message. It blocks while the group is full.
	add(ctx context.Context, s *stored) error
	// open makes the source of a new member.
	open(sub *delivery.Subscription) delivery.Source
	held() int
	// earliest returns the second in which the oldest message was published, at most now.
	earliest(now int64) int64
	close()
	// rebalance takes every partition from its member and assigns all of them again. It returns how
	// many there were.
	rebalance() int
}

// claim is a message that a worker has taken.
type claim interface {
	delivery.Claim
	id() string
	// expire ends the lease as the broker would if the member had not renewed it. sub is the
	// subscription that has the claim.
	expire(sub *delivery.Subscription)
}

// source implements the methods of [delivery.Source] that do nothing here, because the broker gets
// each ack and nack at once.
type source struct{}

func (source) Flush(context.Context) error { return nil }
func (source) Leave()                      {}
func (source) Crash()                      {}

// direct is the default queue. Members take messages directly from the group's lanes, and leases of
// live members never end.
type direct struct {
	source
	ages
	cfg   *config
	lanes *partition.Lanes[entry]
}

// entry is a stored message in a direct queue.
type entry struct {
	*stored
	queue      *direct
	cohort     *cohort
	deliveries int
}

func newDirect(cfg *config) *direct {
	return &direct{cfg: cfg, lanes: partition.NewLanes[entry](partition.LanesConfig{MaxHeld: cfg.buffer})}
}

func (q *direct) add(ctx context.Context, s *stored) error {
	c := q.count(s)
	return c.added(q.lanes.Add(ctx, s.key, entry{stored: s, queue: q, cohort: c}))
}

func (q *direct) open(sub *delivery.Subscription) delivery.Source {
	return yieldOnStandby(sub, q, func() {})
}

func (q *direct) held() int      { return q.lanes.Len() }
func (q *direct) close()         { q.lanes.Close() }
func (q *direct) rebalance() int { return 0 }

func (q *direct) Next(ctx context.Context) (delivery.Claim, error) {
	taken, err := q.lanes.Take(ctx)
	if err != nil {
		return nil, err
	}
	taken.Item.deliveries++
	return directClaim{taken}, nil
}

type directClaim struct{ *partition.Taken[entry] }

func (c directClaim) id() string { return c.Item.uuid }

func (c directClaim) expire(sub *delivery.Subscription) {
	sub.Revoke(transport.ErrLeaseLost, func(other delivery.Claim) bool { return other == delivery.Claim(c) })
}

func (c directClaim) Message(d *transport.Delivery) *message.Message {
	d.Full = c.Item.queue.cfg.isFull(c.Item.queue.held())
	return c.Item.message(d, c.Item.deliveries, -1)
}

// isFull reports whether a group with this many messages blocks publishers. It allows for some slack,
// because a blocked publisher may not yet have replaced the message that was just acknowledged.
func (c *config) isFull(held int) bool { return held >= c.buffer-c.buffer/100 }

func (c directClaim) Begin() bool { return true }

func (c directClaim) Ack() {
	if c.Done() {
		c.Item.cohort.remove()
	}
	c.Item.settle.groupDone()
}

func (c directClaim) Nack(delay time.Duration) { c.Retry(delay) }

// Return makes the message available again. If the member has crashed, this happens after the
// lease. A delivery that a shutdown has interrupted does not count.
func (c directClaim) Return(cause error) {
	if errors.Is(cause, delivery.ErrCrashed) {
		c.Retry(c.Item.queue.cfg.lease)
		return
	}
	if !errors.Is(cause, transport.ErrLeaseLost) {
		c.Item.deliveries--
	}
	c.Retry(0)
}

// message returns a copy for a member, and sets the broker's data in the delivery.
func (s *stored) message(d *transport.Delivery, deliveries int, partition int32) *message.Message {
	d.Key, d.Deliveries, d.Partition, d.Published = s.key, deliveries, partition, time.Unix(s.second, 0)
	msg := message.NewMessage(s.uuid, s.payload)
	for _, h := range s.metadata {
		msg.Metadata[h.name] = h.value
	}
	return msg
}
