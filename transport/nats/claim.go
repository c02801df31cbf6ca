package nats

import (
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
)

// A nacked message waits in this process, and later ones of its key fill the partition meanwhile.
const (
	longDelay = 30 * time.Second
	maxDelay  = 5 * time.Minute
)

// item is a message in the lanes of a member.
type item struct {
	*record
	lease      *lease
	deliveries int
}

// claim is an item that a worker has taken.
type claim struct{ *partition.Taken[*item] }

func (c claim) Message(d *transport.Delivery) *message.Message {
	c.Item.deliveries++
	d.Key, d.Partition, d.Deliveries = c.Item.key, int32(c.Item.lease.partition), c.Item.deliveries
	d.Published, d.Full = time.Unix(c.Item.published, 0), c.Item.lease.full.Load()
	return c.Item.message()
}

func (c claim) Begin() bool {
	if c.Item.lease.begin() {
		return true
	}
	c.Done() // it stays unfinished in the position, so the next owner reads it
	return false
}

func (c claim) Ack() {
	c.Item.lease.settle(c.Item.record, true)
	c.Done()
}

func (c claim) Nack(delay time.Duration) {
	c.Item.lease.settle(c.Item.record, false)
	c.Retry(min(delay, maxDelay))
}

func (c claim) Return(error) { c.Nack(0) }
