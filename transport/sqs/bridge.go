package sqs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/aws/aws-sdk-go-v2/aws"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/delivery"
	"github.com/seambus/seambus/transport/internal/sqsapi"
)

// Of a bridge.
const (
	bridgeGroup      = "bridge"
	bridgeDrain      = 30 * time.Second
	maxRefusedPause  = 15 * time.Minute // 1000 receives of a refused message take ten days
	leastRefusedStep = time.Second
)

// Bridged contains the statistics of a [Transport.Bridge] run.
type Bridged struct {
	// Moved counts the messages that the topic has accepted. If a bridge stops between publishing a
	// message and deleting it, the message is accepted and counted twice. Within five minutes it is
	// still delivered only once.
	Moved int64
	// Refused counts permanent rejections by the topic. A rejected message stays in its queue and
	// blocks later messages in its message group.
	Refused int64
}

// Bridge moves messages from an external queue to a topic. Use it when several groups need the
// messages of a queue, which can have only one consumer: configure the topic with [WithFanout], and
// make the original consumer one of its groups. Bridge neither creates nor changes the queue, and
// several bridges may read from it.
//
// The body, attributes, MessageGroupId and MessageDeduplicationId are copied unchanged. The
// exception is a reused deduplication ID, which is replaced by the SQS message ID because the topic
// would drop its second use. A FIFO queue therefore requires [Queue.DeduplicationIDs]; a standard
// queue does not, because its messages have only one ID. Bridge forwards the chosen ID in the
// seambus_message_id attribute. If a message has no room for it, the groups must treat their
// deduplication IDs as unique. A message without a message group is assigned the group of its
// ce_partitionkey, or else a group of its own.
//
// Bridge runs until ctx is canceled. It then stops receiving, finishes the messages in flight, and
// returns nil. It returns an error if it could not start, or one that lists the messages it could
// not finish.
//
// Each message is published before it is deleted. After a crash between these steps, it is
// republished with the same ID, and deduplicated by SQS within five minutes or by the inbox after
// that. Ordering is preserved within each message group, and message groups do not block each
// other.
//
// While the topic is unreachable, Bridge keeps the messages, so their receive count does not grow.
// If the topic rejects a message, for example because it is too large for SNS or a filter would
// withhold it, the message blocks its message group. Bridge logs an error and retries with backoff.
func (t *Transport) Bridge(ctx context.Context, from Queue, topic string) (Bridged, error) {
	done, err := t.bridge(ctx, from, topic)
	if err != nil {
		err = fmt.Errorf("sqs: bridge %q to %q: %w", from.Name, topic, err)
	}
	return done, err
}

func (t *Transport) bridge(ctx context.Context, from Queue, topic string) (Bridged, error) {
	q, sender, err := t.span(ctx, from, topic)
	if err != nil {
		return Bridged{}, err
	}
	defer t.release(q)
	defer sender.close(context.WithoutCancel(ctx))
	open := func(ctx context.Context, sub *delivery.Subscription) (delivery.Source, error) {
		return newSource(ctx, t, q, sub), nil
	}
	member, err := t.subscribers.New(transport.SubscriberConfig{Group: bridgeGroup}, open)
	if err != nil {
		return Bridged{}, err
	}
	defer member.Close()
	msgs, err := member.Subscribe(context.WithoutCancel(ctx), topic)
	if err != nil {
		return Bridged{}, err
	}
	b := &bridge{msgs: msgs, sender: sender, log: t.cfg.log.With("topic", topic, "queue", q.name)}
	if t.cfg.fansOut(topic) && !from.AllowFilter {
		b.requireNoFilter = func(ctx context.Context) error { return t.requireNoFilter(ctx, topic) }
	}
	var moving sync.WaitGroup
	for range transport.DefaultConcurrency {
		moving.Go(func() {
			for msg := range b.msgs {
				b.move(msg)
			}
		})
	}
	moved := make(chan struct{}) // closed when the transport is closed
	go func() {
		moving.Wait()
		close(moved)
	}()
	select {
	case <-ctx.Done():
	case <-moved:
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), bridgeDrain)
	defer cancel()
	err = member.Drain(ending)
	member.Close()
	<-moved
	return Bridged{Moved: b.moved.Load(), Refused: b.refused.Load()}, err
}

// span finds the queue and the topic of a bridge. It refuses a bridge that leads back to its own
// queue, or that would take messages from a group.
func (t *Transport) span(ctx context.Context, from Queue, topic string) (*queue, *batcher, error) {
	from.External = true
	name, err := nameOf(from.Name)
	if err == nil && from.DeduplicationIDs == "" && !from.standard() {
		err = errors.New("DeduplicationIDs is empty: set unique if each event has its own deduplication ID, or reused if a new event may reuse an earlier ID")
	}
	if err := errors.Join(err, from.check()); err != nil {
		return nil, nil, err
	}
	ctx, unlock, err := t.resolve(ctx, topic)
	if err != nil {
		return nil, nil, err
	}
	defer unlock()
	q, err := t.find(ctx, name, from, false)
	if err == nil {
		err = fit(q, from)
	}
	if err != nil {
		return nil, nil, ended(ctx, err)
	}
	q.verbatim = true
	r, err := t.route(ctx, topic)
	if err == nil {
		err = t.topics.noCircle(ctx, q, r)
	}
	if err != nil {
		return nil, nil, ended(ctx, err)
	}
	if err := t.own(q, topicGroup{topic, bridgeGroup}); err != nil {
		return nil, nil, err
	}
	r.tries = 0 // messages that cannot be published yet are kept, since returning them would count as a receive
	r.call = noting(t.cfg.log.With("topic", topic, "queue", q.name), t.whileSubscribed(topic, r.call))
	return q, newSender(t.cfg, r), nil
}

func (t *snsTopics) noCircle(ctx context.Context, q *queue, r route) error {
	circle := r.queue != nil && r.queue.arn == q.arn
	if r.snsTopic != "" {
		found, err := t.findSubscription(ctx, q, r.snsTopic)
		if err != nil {
			return err
		}
		circle = found.confirmed() || found.arn == pendingConfirmation
	}
	if circle {
		return fmt.Errorf("queue %q receives the messages of this topic, so the bridge would move each message in an endless loop: use another queue for the topic", q.name)
	}
	return nil
}

// verbatim returns a received message in the form in which a bridge sends it on. If the bridge sends it
// twice, the copies get different message ids from SQS. So it must carry its first one, unless it has an
// id of its own.
func verbatim(m *sqstypes.Message, ids string) *packed {
	p := &packed{
		body: aws.ToString(m.Body), attrs: m.MessageAttributes,
		group: system(m, sqstypes.MessageSystemAttributeNameMessageGroupId),
		dedup: system(m, sqstypes.MessageSystemAttributeNameMessageDeduplicationId),
	}
	if ids != sqsapi.UniqueIDs {
		p.dedup = aws.ToString(m.MessageId)
	}
	if p.group == "" { // from a standard queue
		p.group = groupID(aws.ToString(p.attrs[event.MetaPartitionKey].StringValue), cmp.Or(aws.ToString(p.attrs[attrUUID].StringValue), keylessGroup+p.dedup))
	}
	for _, name := range []string{attrUUID, event.MetaID, attrMessageID} {
		if _, hasID := p.attrs[name]; hasID {
			return p
		}
	}
	marked := *p
	marked.attrs = make(attributes)
	maps.Copy(marked.attrs, p.attrs)
	marked.attrs.addText(attrMessageID, p.dedup)
	if len(marked.attrs) <= maxAttributes && marked.size() <= fanoutMessageBytes {
		return &marked
	}
	return p
}

// whileSubscribed fails calls as an outage does while SNS would drop their messages.
func (t *Transport) whileSubscribed(topic string, call callFunc) callFunc {
	return func(ctx context.Context, items []*batchItem) (map[int]error, error) {
		if err := t.recheckSubscriptions(ctx, topic); err != nil {
			return nil, fmt.Errorf("%w: %w", transport.ErrUnavailable, err)
		}
		return call(ctx, items)
	}
}

// noting logs failed calls that will be repeated.
func noting(log *slog.Logger, call callFunc) callFunc {
	return func(ctx context.Context, items []*batchItem) (map[int]error, error) {
		failed, err := call(ctx, items)
		if err != nil {
			log.Warn("bridge: publishing failed, will try again", "messages", len(items), "error", err)
		}
		for i, e := range failed {
			if errors.Is(e, transport.ErrUnavailable) {
				log.Warn("bridge: a message was not published, will try again", "group_id", items[i].lane, "error", e)
			}
		}
		return failed, err
	}
}

type bridge struct {
	msgs    <-chan *message.Message
	sender  *batcher
	log     *slog.Logger
	moved   atomic.Int64
	refused atomic.Int64

	requireNoFilter func(context.Context) error // nil if filters do not matter
}

// move publishes one message and then deletes it. The context of the message ends with its lease;
// after that, move sends it no more.
func (b *bridge) move(msg *message.Message) {
	h, ok := delivery.ClaimOf(msg).(*held)
	if !ok {
		msg.Nack()
		return
	}
	switch err := b.publish(msg, h.raw); {
	case err == nil:
		b.moved.Add(1)
		h.source.sub.Reached(crash.Sent)
		msg.Ack()
	case errors.Is(err, transport.ErrRefused), errors.Is(err, transport.ErrTooLarge):
		b.refused.Add(1)
		pause := min(leastRefusedStep<<min(max(h.deliveries-1, 0), 20), maxRefusedPause)
		b.log.Error("bridge: the topic rejected a message, which blocks its message group",
			"event_id", msg.UUID, "group_id", h.group, "again_in", pause, "error", err)
		if d, ok := transport.FromContext(msg.Context()); ok {
			d.SetDelay(pause)
		}
		msg.Nack()
	default: // its lease has ended, or the bridge is stopping
		msg.Nack()
	}
}

// publish refuses a message that SNS would accept, and then withhold from a subscription.
func (b *bridge) publish(msg *message.Message, p *packed) error {
	if name := p.unfilterable(); name != "" && b.requireNoFilter != nil {
		if err := b.requireNoFilter(msg.Context()); err != nil {
			return fmt.Errorf("%w: SNS withholds it from subscriptions with a filter, because its attribute %q has a quote, a backslash or a control character: "+
				"remove the filters, or pass --allow-filter: %w", transport.ErrRefused, name, err)
		}
	}
	c := newPublishCall(1)
	c.add(0, msg, p)
	c.send(b.sender)
	return c.errs[0]
}
