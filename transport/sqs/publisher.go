package sqs

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	sqstypes "github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/brokers"
)

// sendTries is how often an entry is sent before Publish returns ErrUnavailable.
const sendTries = 6

type publisher struct {
	transport *Transport
	closed    atomic.Bool
}

// Publish sends the messages in shared batches and waits for all results. After a failure it
// continues with other keys.
func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if len(msgs) == 0 {
		return nil
	}
	if p.closed.Load() {
		return fmt.Errorf("sqs: publish %q: %w", topic, transport.ErrClosed)
	}
	c := newPublishCall(len(msgs))
	for i, msg := range msgs {
		c.check(p.transport, topic, i, msg)
	}
	if len(c.items) > 0 {
		b, err := p.transport.sender(c.msgs[0].Context(), topic)
		switch {
		case err == nil:
			c.send(b)
		case onlyThisTopic(err):
			c.refuse(msgs, err)
		default:
			return fmt.Errorf("sqs: publish %q: %w", topic, err)
		}
	}
	return c.result(topic, msgs)
}

func (p *publisher) Close() error {
	p.closed.Store(true)
	return nil
}

// publishCall contains the messages and results of one call of Publish.
type publishCall struct {
	items  []*batchItem
	msgs   []*message.Message // of items
	failed map[string]bool    // keys
	left   atomic.Int64
	done   chan struct{}

	mu   sync.Mutex
	errs []error // by place
}

func newPublishCall(n int) *publishCall {
	return &publishCall{errs: make([]error, n), failed: make(map[string]bool), done: make(chan struct{})}
}

// check validates a message. After an invalid message it skips later ones of the same key.
func (c *publishCall) check(t *Transport, topic string, i int, msg *message.Message) {
	cfg, key := t.cfg, transport.Key(msg)
	if c.failed[key] {
		c.errs[i] = transport.ErrSkipped
		return
	}
	err := msg.Context().Err()
	if err == nil {
		err = brokers.SQS(cfg.messageBytes).Limits.Check(msg)
	}
	var p *packed
	if err == nil {
		p = t.pack(topic, msg)
		err = p.fits(msg.UUID, cfg.messageBytes)
	}
	if err != nil {
		c.fail(i, key, err)
		return
	}
	c.add(i, msg, p)
}

// pack converts a message for a topic. The name of a PHP class has backslashes, and Symfony finds it only in
// an attribute. So behind SNS it stays there if no subscription has a filter.
func (t *Transport) pack(topic string, msg *message.Message) *packed {
	fansOut := t.cfg.fansOut(topic)
	if fansOut && !passesFilters(msg.Metadata[symfonyType]) && t.requireNoFilter(msg.Context(), topic) == nil {
		return pack(msg, true, symfonyType)
	}
	return pack(msg, fansOut)
}

func (c *publishCall) fail(i int, key string, err error) {
	c.errs[i], c.failed[key] = err, key != ""
}

// add creates the batch entry of a valid message.
func (c *publishCall) add(i int, msg *message.Message, p *packed) {
	c.msgs = append(c.msgs, msg)
	c.items = append(c.items, &batchItem{
		lane: p.group, value: p, size: p.size(), owner: c, ctx: msg.Context().Done(),
		done: func(err error) { c.finish(i, err) },
	})
}

// refuse fails the first message of each key with err, and skips the later ones.
func (c *publishCall) refuse(msgs []*message.Message, err error) {
	for i, msg := range msgs {
		switch key := transport.Key(msg); {
		case c.errs[i] != nil:
		case c.failed[key]:
			c.errs[i] = transport.ErrSkipped
		default:
			c.fail(i, key, err)
		}
	}
}

func (c *publishCall) finish(i int, err error) {
	if err != nil {
		c.mu.Lock()
		c.errs[i] = err
		c.mu.Unlock()
	}
	if c.left.Add(-1) == 0 {
		close(c.done)
	}
}

// send passes all entries to the batcher and waits for their results. It stops waiting when the
// context of a message ends.
func (c *publishCall) send(b *batcher) {
	c.left.Store(int64(len(c.items)))
	var last <-chan struct{}
	for _, msg := range c.msgs {
		ctx := msg.Context()
		if ctx.Done() == nil || ctx.Done() == last {
			continue
		}
		last = ctx.Done()
		defer context.AfterFunc(ctx, func() { b.withdraw(c.items, ctx.Done(), ctx.Err()) })()
	}
	b.add(c.items...)
	<-c.done
}

func (c *publishCall) result(topic string, msgs []*message.Message) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var failures []transport.Failure
	for i, err := range c.errs {
		if onlyThisTopic(err) {
			err = topicError{err}
		}
		if err != nil {
			failures = append(failures, transport.Failure{Index: i, ID: msgs[i].UUID, Err: err})
		}
	}
	if failures != nil {
		return &transport.PublishError{Topic: topic, Failures: failures}
	}
	return nil
}

// newSender returns a batcher that sends with call. A batch has at most one entry of a group.
// Otherwise the next one could overtake an entry that fails.
func newSender(cfg *config, r route) *batcher {
	return newBatcher(batchConfig{
		perLane: 1, bytes: r.bytes, parallel: 16, linger: cfg.Linger, timeout: cfg.timeout, tries: r.tries, call: r.call,
	})
}

// route says where the messages of a topic are sent.
type route struct {
	call     callFunc
	bytes    int    // maximum size of all messages in one call
	tries    int    // how often an entry is sent; zero means no limit
	snsTopic string // its ARN
	queue    *queue // nil if the topic uses SNS
}

// sendToQueue returns the call that sends to a queue. It does not send messages that exceed the
// limit of the queue.
func sendToQueue(client Client, q *queue) callFunc {
	entry := func(id *string, it *batchItem) (sqstypes.SendMessageBatchRequestEntry, error) {
		p, _ := it.value.(*packed)
		dedup := &p.dedup // the owner of an external queue may read it as the event's id
		if q.ours {
			dedup = p.sourceDedup()
		}
		return sqstypes.SendMessageBatchRequestEntry{
			Id: id, MessageBody: &p.body, MessageGroupId: &p.group, MessageDeduplicationId: dedup, MessageAttributes: p.attrs,
		}, p.fits(p.dedup, q.messageBytes())
	}
	return batchCall(entry, func(ctx context.Context, entries []sqstypes.SendMessageBatchRequestEntry, answer batchAnswer) error {
		out, err := client.SendMessageBatch(ctx, &awssqs.SendMessageBatchInput{QueueUrl: &q.url, Entries: entries})
		if err != nil {
			return err
		}
		for _, e := range out.Successful {
			answer.accepted(e.Id)
		}
		answer.refusedBySQS(out.Failed)
		return nil
	})
}

// seconds converts a duration to seconds, rounded up.
func seconds(d time.Duration) int32 { return int32(wholeSeconds(d) / time.Second) }

func wholeSeconds(d time.Duration) time.Duration {
	return (max(d, 0) + time.Second - 1).Truncate(time.Second)
}
