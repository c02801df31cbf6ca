package sqllog

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/flow/readahead"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
	"github.com/seambus/seambus/transport/internal/incident"
)

// ownership is the time during which a member has a partition. If the member gets the partition
// again later, that is a new ownership.
type ownership struct {
	member *member
	part   int
	token  int64
	fence  *failover.Fence // of the server that gave the partition to the member
	lane   string          // prefix of its lane names: messages must not wait behind those of an earlier ownership
	mark   partition.Watermark
	watch  incident.Watch
	memory *readahead.Partition // set when the member owns it
	// earlier has the calls that earlier ownerships have left running. It does not change.
	earlier map[order]*entry

	next     atomic.Int64 // position to read from
	more     atomic.Bool  // there may be messages from next on
	filling  atomic.Bool  // the budget has shortened the last read, so the next one need not wait for half of max_waiting
	noMemory atomic.Bool  // the budget has refused the last read
	full     atomic.Bool  // any limit has refused the last read
	held     atomic.Int64 // messages that were read and are not finished
	inFlight atomic.Int64 // messages that workers are handling
	leaving  atomic.Bool  // nothing more is delivered
	gone     atomic.Bool  // acks and nacks are ignored
	refused  atomic.Bool  // it has ended because a writer found another server

	// Used by the member's goroutine only.
	stored  int64     // position
	last    string    // id of the message before next, once a message was read
	backlog bool      // the last read found many messages
	missing time.Time // when the message at next was first missing while later ones existed
	moving  bool      // the partition goes to another member when its handlers have ended
}

// newOwnership returns the ownership of a partition that m has just taken.
func newOwnership(m *member, p position, instance int64) *ownership {
	m.taken++
	o := &ownership{member: m, part: p.part, token: p.token, lane: strconv.Itoa(m.taken) + "/", stored: p.position}
	o.fence = failover.NewFence(m.log.db, instance, o.abandon)
	o.next.Store(p.position)
	o.more.Store(true)
	return o
}

// entry is a message that was read from the log.
type entry struct {
	of                *ownership
	position          int64
	id, key, metadata string
	payload           []byte
	published         int64 // see [dialect.Micros]
	deliveries        int
	failed            bool // it was nacked, and the member has not confirmed the retry

	running   atomic.Bool // a worker is handling it
	followers []claim     // of later ownerships, which wait until it has ended; guarded by the member's lock
}

// cost returns the memory that e needs while it waits. The name of its lane repeats the key.
func (e *entry) cost() int {
	return readahead.Overhead + len(e.id) + 2*len(e.key) + len(e.metadata) + cap(e.payload)
}

// room returns how many messages may be read now, and what they are expected to cost.
func (o *ownership) room() (messages, bytes int) {
	cfg, held := o.member.transport.cfg, int(o.held.Load())
	full := held >= cfg.MaxWaiting || held > cfg.MaxWaiting/2 && !o.filling.Load()
	if wants := o.more.Load() && !o.leaving.Load(); !wants || full || o.mark.Gap() >= cfg.MaxGap {
		o.noMemory.Store(false)
		o.full.Store(wants)
		return 0, 0
	}
	messages, bytes = o.memory.Room()
	o.noMemory.Store(messages == 0)
	o.full.Store(messages == 0)
	return min(messages, cfg.MaxWaiting-held), bytes
}

// missingFor is how long a member waits for a missing message.
const missingFor = time.Second

// add puts messages into the member's lanes. It stops before a missing position, and then returns
// false. If the message is still missing after missingFor, it was deleted, and add reports and skips it.
func (o *ownership) add(msgs []*entry) (complete bool) {
	batch := make([]partition.Keyed[*entry], 0, len(msgs))
	erased, cost := 0, 0
	for _, e := range msgs {
		if e.position != o.next.Load() {
			if o.missing.IsZero() {
				o.missing = time.Now()
			}
			if time.Since(o.missing) < missingFor {
				break
			}
			o.reportSkipped(e.position)
		}
		o.missing = time.Time{}
		o.next.Store(e.position + 1)
		o.last = e.id
		o.mark.Begin(e.position)
		if strings.HasPrefix(e.metadata, metadata.ErasedInLog) {
			o.mark.Done(e.position)
			erased++
			continue
		}
		lane := ""
		if e.key != "" {
			lane = o.lane + e.key
		}
		batch = append(batch, partition.Keyed[*entry]{Key: lane, Item: e})
		cost += e.cost()
	}
	o.memory.Add(len(batch), cost)
	o.held.Add(int64(len(batch)))
	_, _ = o.member.lanes.TryAddAll(batch) // closed lanes: the subscription is ending
	return len(batch)+erased == len(msgs)
}

// position returns the position to store: all messages below it are finished.
func (o *ownership) position() int64 {
	if low, begun := o.mark.Low(); begun {
		return low
	}
	return o.stored
}

// has reports whether c is a message of the partition, from this ownership or an earlier one.
func (o *ownership) has(c delivery.Claim) bool {
	of, ok := c.(claim)
	return ok && of.Item.of.part == o.part
}

// busy reports whether a handler of the partition runs.
func (o *ownership) busy() bool {
	for _, call := range o.earlier {
		if call.running.Load() {
			return true
		}
	}
	return o.inFlight.Load() > 0
}

// claim is a message that a worker has taken.
type claim struct{ *partition.Taken[*entry] }

func (c claim) Message(d *transport.Delivery) *message.Message {
	e := c.Item
	e.deliveries++
	d.Key, d.Partition, d.Deliveries = e.key, int32(e.of.part), e.deliveries
	d.Published, d.Full = dialect.Time(e.published), e.of.full.Load()
	msg := message.NewMessage(e.id, e.payload)
	msg.Metadata, _ = metadata.Decode(e.metadata) // was written by encode
	return msg
}

// Begin refuses a message whose partition is going to another member. If this member's lease is
// over, another member may already have the partition. The message then waits until the lease is
// renewed or the partition is lost.
func (c claim) Begin() bool {
	o := c.Item.of
	o.inFlight.Add(1)
	c.Item.running.Store(true)
	switch {
	case o.leaving.Load():
		c.left()
		c.Done()
	case o.member.leaseOver():
		c.left()
		c.Retry(o.member.transport.cfg.Poll)
	default:
		return true
	}
	return false
}

func (c claim) left() {
	o := c.Item.of
	c.Item.running.Store(false)
	if o.gone.Load() {
		c.Item.wakeFollowers()
	}
	if o.inFlight.Add(-1) == 0 && o.leaving.Load() {
		signal(o.member.awake)
	}
}

func (c claim) Ack() {
	o := c.Item.of
	if !o.gone.Load() {
		o.mark.Done(c.Item.position)
		o.watch.Acked()
		atHalf := int(o.held.Add(-1)) == o.member.transport.cfg.MaxWaiting/2
		if hasRoom := o.memory.Done(c.Item.cost()); (hasRoom || atHalf) && o.more.Load() {
			signal(o.member.awake)
		}
	}
	c.left()
	c.Done()
}

func (c claim) Nack(delay time.Duration) {
	c.Item.of.watch.Nacked()
	c.Item.failed = c.Item.of.fence != nil && !c.Item.of.gone.Load()
	c.left()
	c.Retry(min(delay, maxDelay))
}

// Return drops the message here. Its position is not stored, so the partition's next owner gets it
// again.
func (c claim) Return(error) {
	c.left()
	c.Done()
}
