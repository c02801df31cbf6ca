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

// Bridged contains the counts of a [Transport.Bridge].
type Bridged struct {
	// Moved counts the messages that the topic has accepted. If a bridge stops between publishing a
	// message and deleting it, the message is accepted and counted twice. Within five minutes it is
	// still delivered only once.
	Moved int64
	// Refused counts how often the topic has permanently refused a message. Such a message stays in
	// its queue, and later messages of its group wait.
	Refused int64
}

// Bridge moves messages from a queue that others own to a topic. Use it if a queue has only one
// consumer and more groups need its messages: configure the topic with [WithFanout], and make the
// old consumer a group of the topic. Body, attributes, MessageGroupId and MessageDeduplicationId
// are copied unchanged, with one exception: the broker's message id replaces a deduplication id that
// is reused, because the topic would drop its second use. So a FIFO queue needs [Queue.DeduplicationIDs].
// Bridge passes the chosen id on in the attribute seambus_message_id. If a message has no room for
// that, the groups must treat their deduplication ids as unique.
//
// A standard queue needs no such setting, because its messages have only one id. A message without a
// message group gets that of its ce_partitionkey, or else one of its own.
//
// Bridge runs until ctx ends. Then it receives nothing more, finishes the messages that it has, and
// returns nil. An error means that it could not start, or names the messages that it could not
// finish. Bridge neither creates nor changes the queue. Several bridges may read from the same
// queue.
//
// A message is first published and then deleted. If the process dies in between, the message is
// published again with the same id; SQS drops it within five minutes, and the inbox drops it later.
// Each group keeps its order and does not wait for others. If the topic cannot be reached, Bridge
// keeps the messages, which costs no receive. If the topic refuses a message, for example because
// it is too large for SNS or a filter would withhold it, its group waits. Bridge logs an error and tries the message again after
// growing pauses.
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
