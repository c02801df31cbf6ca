package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

const (
	// prefetch is the number of unacknowledged messages that a member holds. It must be the same in all
	// processes and releases: after a consumer with a smaller one has died, the queue can deliver the
	// returned messages behind later ones.
	prefetch = 1000

	// A nacked message waits in this process, and later ones of its key fill the prefetch meanwhile.
	longDelay = 30 * time.Second
	maxDelay  = 5 * time.Minute

	// The pause before a new connection doubles from the first value to the second.
	firstPause, longestPause = 100 * time.Millisecond, 3 * time.Second
	// leaveTimeout limits the wait for the broker to take the last acks.
	leaveTimeout = 3 * time.Second
)

var (
	errCancelled  = errors.New("the broker has cancelled the consumer")
	errHandedOver = errors.New("handed over")
	errFull       = fmt.Errorf("all %d prefetched messages are blocked by failing ones, so other keys wait too: fix the handler, or use an inbox", prefetch)
)

// source is one member of a group. It has one session after the other.
type source struct {
	t       *rabbitTransport
	sub     *delivery.Subscription
	queue   queue
	session atomic.Pointer[session]
	stop    context.CancelFunc
	stopped chan struct{}
	err     error // of the last session's close; set before stopped is closed

	// loaded has a token for each payload that a worker has read from the file. It keeps workers
	// that only wait for the database from filling the memory.
	loaded      chan struct{}
	warnOfSpill sync.Once
}

// session is one connection with its consumer. When it ends, the broker takes all its messages back.
type session struct {
	conn       *connection
	ch         *amqp.Channel
	deliveries <-chan amqp.Delivery
	closes     chan *amqp.Error
	lanes      *partition.Lanes[*item]
	payloads   spill
	// ended ends the leases of all messages in one step. If they ended one by one, a later message of
	// a key could begin after an earlier one was dropped.
	ended    atomic.Bool
	full     atomic.Bool   // errFull was reported
	replaced chan struct{} // closed when the source has its next session

	// See standby.go.
	handlers     atomic.Int64    // claims between Begin and their result
	withoutID    atomic.Int64    // unfinished messages with a random id
	leaving      atomic.Bool     // no handler begins
	handedOver   chan struct{}   // closed when until is set
	until        <-chan struct{} // closed at the end of the standby
	heldMessages bool            // at the handover; set with until
}

// item is a message in the lanes of a session.
type item struct {
	msg        *message.Message
	spilled    spilled
	tag        uint64
	deliveries int
	published  time.Time

	randomID, idChanged bool // see transport.Delivery
}

func (t *rabbitTransport) join(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
	s := &source{t: t, sub: sub, queue: queue{name: t.settings.queue(sub.Topic, sub.Group), topic: sub.Topic}, stopped: make(chan struct{})}
	_, handlers := sub.Share()
	s.loaded = make(chan struct{}, handlers)
	if _, err := t.ensureQueue(ctx, s.queue); err != nil {
		return nil, err
	}
	first, err := s.consume(ctx)
	if err != nil {
		return nil, err
	}
	s.session.Store(first)
	t.sources.Store(s, true)
	sub.OnStandby(s.standBy)
	ctx, s.stop = context.WithCancel(context.WithoutCancel(ctx))
	go s.run(ctx, first)
	return s, nil
}

func (s *source) consume(ctx context.Context) (*session, error) {
	conn, err := s.t.dialer.dial(ctx, s.queue.name)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	keep := context.AfterFunc(ctx, conn.cut)
	n := &session{conn: conn, lanes: partition.NewLanes[*item](partition.LanesConfig{}), replaced: make(chan struct{}), handedOver: make(chan struct{})}
	if n.ch, err = conn.Channel(); err == nil {
		n.closes = n.ch.NotifyClose(make(chan *amqp.Error, 1))
		err = n.ch.Qos(prefetch, 0, false)
	}
	if err == nil {
		// From 4.3 on, a consumer timeout takes back only the oldest messages, and the next consumer
		// would continue behind the others. Earlier versions take the timeout from the queue, and close the channel.
		n.deliveries, err = n.ch.Consume(s.queue.name, "", false, false, false, false, amqp.Table{"x-consumer-timeout": int32(consumerTimeout)})
	}
	if !keep() {
		err = ctx.Err()
	}
	if err != nil {
		conn.close()
		return nil, fmt.Errorf("consume from queue %q: %w", s.queue.name, reach(err))
	}
	return n, nil
}

func (s *source) run(ctx context.Context, n *session) {
	defer close(s.stopped)
	defer s.t.sources.Delete(s)
	for {
		lost := s.receive(ctx, n)
		n.ended.Store(true)
		n.lanes.Close()
		n.payloads.close()
		if lost == nil {
			s.err = n.leave(s.queue.name)
			return
		}
		if errors.Is(lost, errHandedOver) {
			s.stayAway(ctx, n)
		} else {
			s.revoke(lost)
			n.conn.close()
			s.t.log.Warn("broker connection lost", "topic", s.sub.Topic, "group", s.sub.Group, "error", lost)
		}
		next := s.reconnect(ctx)
		if next == nil {
			return
		}
		s.t.log.Info("broker connection restored", "topic", s.sub.Topic, "group", s.sub.Group)
		s.session.Store(next)
		close(n.replaced)
		n = next
	}
}

var timeoutRefusal = regexp.MustCompile(`acknowledgement on channel \d+ timed out\. Timeout value used: (\d+) ms`)

// revoke interrupts the handlers of a session that has ended for this reason. A new queue has no
// consumer timeout, but a policy, an older queue or RabbitMQ before 3.12 can have one.
func (s *source) revoke(reason error) {
	all := func(delivery.Claim) bool { return true }
	if found := timeoutRefusal.FindStringSubmatch(reason.Error()); found != nil {
		if timeout, err := time.ParseDuration(found[1] + "ms"); err == nil {
			remedy := fmt.Sprintf("raise consumer-timeout for queue %q; see docs/reference/rabbitmq.md#consumer-timeout", s.queue.name)
			s.sub.Expire(&transport.AckTimeoutError{Timeout: timeout, Remedy: remedy}, all)
			return
		}
	}
	s.sub.Revoke(all)
}

// receive returns why the consumer has ended, or nil when ctx ends.
func (s *source) receive(ctx context.Context, n *session) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-n.handedOver:
			return errHandedOver
		case d, open := <-n.deliveries:
			if !open {
				return n.whyEnded()
			}
			it := decode(&d)
			if it.randomID {
				n.withoutID.Add(1)
			}
			s.keep(n, it)
			_ = n.lanes.TryAdd(transport.Key(it.msg), it) // the lanes are open and have no limit
		}
	}
}

// keep stores the payload of a new message.
func (s *source) keep(n *session, it *item) {
	n.conn.reading.Lock()
	defer n.conn.reading.Unlock()
	share, _ := s.sub.Share()
	if err := n.payloads.add(it, share/2); err != nil { // the other half is for payloads on their way to and from the file
		s.warnOfSpill.Do(func() {
			s.t.log.Warn("temporary file not writable, events exceed read_ahead", "topic", s.sub.Topic, "group", s.sub.Group,
				"error", err, "remedy", "set TMPDIR to a writable directory with room for 1,000 events")
		})
	}
}

func (n *session) whyEnded() error {
	select {
	case reason := <-n.closes:
		if reason != nil {
			return reason
		}
		return amqp.ErrClosed
	default:
		return errCancelled
	}
}

// leave closes the channel, which gives all unfinished messages back at once. It must not cancel the
// consumer first: the next one would get later messages while this one still has earlier ones.
func (n *session) leave(queue string) error {
	defer n.conn.close()
	defer time.AfterFunc(leaveTimeout, n.conn.cut).Stop()
	// While the queue is busy, the broker's channel holds acks back, and a close discards them. The
	// queue answers a new consumer only after the earlier acks, and then the channel sends the rest.
	// This consumer waits for its turn, and ends with the channel.
	_, err := n.ch.Consume(queue, "", false, false, false, false, nil)
	if err = errors.Join(err, n.ch.Close()); err != nil {
		return fmt.Errorf("the latest acks may not have reached the broker: %w", err)
	}
	return nil
}

// reconnect returns nil when ctx ends. It declares the queue only after it has found it missing. The
// broker cancels consumers before a deletion is complete, and a declaration could then hide the loss.
func (s *source) reconnect(ctx context.Context) *session {
	deleted := false
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause/2 + rand.N(pause/2)):
		}
		done := s.t.engine.Try(s.sub.Topic, s.sub.Group, "receive")
		var n *session
		var err error
		if deleted {
			_, err = s.t.ensureQueue(ctx, s.queue)
		}
		if err == nil {
			n, err = s.consume(ctx)
		}
		done(err)
		if isMissing(err) && !deleted {
			deleted = true
			s.t.engine.Lost(s.sub.Topic, s.sub.Group, fmt.Errorf("queue %q was deleted: see docs/operations/restore.md", s.queue.name))
		}
		if err == nil {
			return n
		}
	}
}

func (s *source) Next(ctx context.Context) (delivery.Claim, error) {
	for {
		n := s.session.Load()
		if taken, err := n.lanes.Take(ctx); err == nil {
			if payload, ok := s.load(ctx, n, taken.Item); ok {
				return claim{taken, s, n, payload}, nil
			}
		}
		select {
		case <-n.replaced:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// load returns the payload of it, which may wait in the file. If ok is false, ctx has ended or n ends.
func (s *source) load(ctx context.Context, n *session, it *item) (payload []byte, ok bool) {
	if it.spilled.bytes == 0 {
		return it.msg.Payload, true
	}
	select {
	case s.loaded <- struct{}{}:
	case <-ctx.Done():
		return nil, false
	}
	payload, err := n.payloads.read(it.spilled)
	if err != nil {
		<-s.loaded
		if !n.ended.Load() {
			s.t.log.Warn("temporary file not readable, events are delivered again", "topic", s.sub.Topic, "group", s.sub.Group, "error", err)
			n.conn.cut()
		}
	}
	return payload, err == nil
}

// Flush leaves the group. The broker does not answer an ack, but it answers the close behind it.
func (s *source) Flush(context.Context) error {
	s.Leave()
	return s.err
}

func (s *source) Leave() {
	s.stop()
	<-s.stopped
}

func (s *source) Crash() {
	n := s.session.Load()
	n.ended.Store(true)
	n.conn.cut()
	s.stop()
}

// claim is an item that a worker has taken.
type claim struct {
	*partition.Taken[*item]
	source  *source
	session *session
	payload []byte
}

// end follows each call of Begin.
func (c claim) end() {
	if c.Item.spilled.bytes > 0 {
		<-c.source.loaded
	}
	c.session.handlers.Add(-1)
}

func (c claim) Message(d *transport.Delivery) *message.Message {
	c.Item.deliveries++
	d.Key, d.Partition, d.Deliveries = c.Key, -1, c.Item.deliveries
	d.RandomID, d.IDChanged, d.Published = c.Item.randomID, c.Item.idChanged, c.Item.published
	d.Full = c.session.lanes.Len() >= prefetch-prefetch/100 // the replacements for the latest acks are still on their way
	msg := message.NewMessage(c.Item.msg.UUID, c.payload)
	msg.Metadata = maps.Clone(c.Item.msg.Metadata)
	return msg
}

// Begin leaves the message of a session that ends unsettled, so that its key stays blocked.
func (c claim) Begin() bool {
	n := c.session
	n.handlers.Add(1)
	if n.leaving.Load() || n.ended.Load() || n.ch.IsClosed() {
		c.end()
		return false
	}
	return true
}

func (c claim) Ack() {
	defer c.end()
	if c.session.ended.Load() || c.session.ch.Ack(c.Item.tag, false) != nil {
		return // the session is over, and the broker delivers the message again
	}
	if c.Item.randomID {
		c.session.withoutID.Add(-1)
	}
	c.session.payloads.remove(c.Item)
	c.Done()
	if c.session.full.CompareAndSwap(true, false) {
		c.report(nil)
	}
}

// Nack tries again in this process. It sends no nack, because some versions and delivery limits put a
// nacked message at the end of the queue.
func (c claim) Nack(delay time.Duration) {
	defer c.end()
	if c.session.lanes.Len() >= prefetch {
		c.session.full.Store(true)
		c.report(errFull)
	}
	c.Retry(min(delay, maxDelay))
}

func (c claim) Return(error) {
	c.Retry(0)
	c.end()
}

func (c claim) report(err error) {
	c.source.t.engine.Try(c.source.sub.Topic, c.source.sub.Group, "receive more messages")(err)
}
