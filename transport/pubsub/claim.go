package pubsub

import (
	"bytes"
	"context"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmdriver"
)

// received is a message of the Pub/Sub that is not acknowledged yet.
type received struct {
	msg        *message.Message
	lease      context.Context // ends when the Pub/Sub no longer waits for the ack
	unwatch    func() bool
	deliveries int
}

// claim is one delivery of a received message.
type claim struct {
	*partition.Taken[*received]
	source *source
}

func (c claim) Message(d *transport.Delivery) *message.Message {
	c.Item.deliveries++
	d.Key, d.Partition, d.Deliveries = c.Key, -1, c.Item.deliveries
	return c.Item.msg.Copy()
}

// clone also copies the payload, unlike Copy.
func clone(msg *message.Message) *message.Message {
	c := msg.Copy()
	c.Payload = bytes.Clone(msg.Payload)
	return c
}

func (c claim) Begin() bool {
	if c.Item.lease.Err() != nil {
		c.Done()
		return false
	}
	return true
}

// Ack is the only place where the transport acknowledges a message of the Pub/Sub.
func (c claim) Ack() {
	s, msg := c.source, c.Item.msg
	c.Item.unwatch()
	s.noteAck(msg.Context())
	s.t.unsettled.acked(s.sub.Topic, s.sub.Group, msg)
	msg.Ack()
	c.Done()
}

func (c claim) Nack(delay time.Duration) { c.Retry(min(delay, wmdriver.MaxDelay)) }

// Return keeps the message at the head of its lane. If its lease has ended, Begin drops it.
func (c claim) Return(error) { c.Retry(0) }
