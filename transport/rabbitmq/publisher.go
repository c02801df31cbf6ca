package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/transport"
)

const (
	// maxChannels limits the calls of Publish that send at the same time.
	maxChannels = 32
	// maxRound limits the unconfirmed messages of one call.
	maxRound = 256
	// confirmTimeout is longer than the client needs to notice a silent connection. So when it is
	// over, the broker is there, and a queue of the topic does not answer.
	confirmTimeout = 2 * heartbeat
)

var (
	errNoConfirm = fmt.Errorf("%w: no publisher confirm within %v; a queue may have lost its quorum", transport.ErrTopicUnavailable, confirmTimeout)
	errNacked    = fmt.Errorf("%w: a queue has rejected the message; it may be full or have no leader", transport.ErrTopicUnavailable)
	errNoQueue   = fmt.Errorf("%w: no queue is bound to the exchange: start a consumer, or run `seambus create` with its configuration; "+
		"if the topic needs no group, list it under the unread setting", transport.ErrTopicUnavailable)
)

type publisher struct {
	t      *rabbitTransport
	closed atomic.Bool
}

func (p *publisher) Close() error {
	p.closed.Store(true)
	return nil
}

// outgoing is a message of a call and its result.
type outgoing struct {
	*message.Message
	err  error
	next *outgoing // of the same key
}

// Publish sends rounds with one message of each key. The next message of a key needs the confirm of the
// previous one: the broker can reject or return a message, and accept the one behind it.
func (p *publisher) Publish(topic string, msgs ...*message.Message) error {
	if p.closed.Load() || p.t.publishing.life.Err() != nil {
		return fmt.Errorf("rabbitmq: publish %q: %w", topic, transport.ErrClosed)
	}
	all := make([]outgoing, len(msgs))
	last := make(map[string]*outgoing)
	var ready []*outgoing
	for i, msg := range msgs {
		o, key := &all[i], transport.Key(msg)
		*o = outgoing{Message: msg, err: transport.ErrSkipped}
		if before := last[key]; before != nil && key != "" {
			before.next = o
		} else {
			ready = append(ready, o)
		}
		last[key] = o
	}
	var outage error // saves the later rounds from waiting for their own timeouts
	for len(ready) > 0 {
		round := ready[:min(len(ready), maxRound)]
		ready = ready[len(round):]
		outage = p.t.publish(topic, round, outage)
		for _, o := range round {
			if o.err == nil && o.next != nil {
				ready = append(ready, o.next)
			}
		}
	}
	var failures []transport.Failure
	for i, o := range all {
		if o.err != nil {
			failures = append(failures, transport.Failure{Index: i, ID: o.UUID, Err: o.err})
		}
	}
	if failures != nil {
		return &transport.PublishError{Topic: topic, Failures: failures}
	}
	return nil
}

// publish sets the result of each message of a round. It returns an error that concerns all messages.
// If an earlier round had such an outage, it sends nothing.
func (t *rabbitTransport) publish(topic string, round []*outgoing, outage error) error {
	limits := t.Capabilities().Limits
	for _, o := range round {
		o.err = cmp.Or(checkMetadata(o.Message), limits.Check(o.Message), o.Context().Err(), outage)
	}
	round = slices.DeleteFunc(slices.Clone(round), func(o *outgoing) bool { return o.err != nil })
	if len(round) == 0 {
		return outage
	}
	ctx, end := context.WithCancelCause(context.Background())
	defer end(nil)
	for i, o := range round {
		if own := o.Context(); own.Done() != nil && (i == 0 || own.Done() != round[i-1].Context().Done()) {
			defer context.AfterFunc(own, func() { end(own.Err()) })()
		}
	}
	done := t.engine.Try(topic, "", "publish")
	results, err := t.send(ctx, end, topic, round)
	if len(round) == 1 && isUnrouted(results, err) && t.isDeadLetter(topic, round[0].Message) {
		results, err = t.sendToNewQueue(ctx, end, topic, round)
	}
	for i := range results {
		if errors.Is(results[i], errNoQueue) && t.needsNoGroup(topic) && !t.isDeadLetter(topic, round[i].Message) {
			results[i] = nil
		}
	}
	if err != nil {
		t.declared.Delete(topic) // the exchange may be gone
		outage = t.classify(err)
	}
	failed := outage
	for i, o := range round {
		if err != nil {
			o.err = cmp.Or(tooLarge(err, o.Message), outage)
		} else if o.err = results[i]; !transport.Permanent(o.err) {
			failed = cmp.Or(failed, o.err)
		}
	}
	done(failed)
	return outage
}

func (t *rabbitTransport) needsNoGroup(topic string) bool {
	return slices.Contains(t.needs.Unread, topic) || slices.Contains(t.needs.Unread, "*")
}

func isUnrouted(results []error, err error) bool {
	return isMissing(err) || err == nil && errors.Is(results[0], errNoQueue)
}

// sendToNewQueue sends a dead letter that no queue has taken. [Settings.Open] knows only the groups of the
// configuration, so a group that exists only in code gets its queue with its first letter.
func (t *rabbitTransport) sendToNewQueue(ctx context.Context, end context.CancelCauseFunc, topic string, round []*outgoing) ([]error, error) {
	q := t.settings.deadQueue(topic)
	if !t.settings.Create {
		return nil, fmt.Errorf("%w: no queue %q exists for the dead letter: list the group under subscriptions and %s", transport.ErrTopicUnavailable, q.name, createRemedy)
	}
	if _, err := t.ensureQueue(ctx, q); err != nil {
		return nil, fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, err)
	}
	return t.send(ctx, end, topic, round)
}

// send returns the broker's answer to each message, or an error after which none counts as published.
// It calls end to end ctx.
func (t *rabbitTransport) send(ctx context.Context, end context.CancelCauseFunc, topic string, round []*outgoing) ([]error, error) {
	if _, known := t.declared.Load(topic); !known {
		if err := t.ensureExchange(ctx, topic); err != nil {
			if _, down := t.requests.get(ctx); down == nil && ctx.Err() == nil && !unanswered(err) {
				err = fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, err)
			}
			return nil, err
		}
		t.declared.Store(topic, true)
	}
	conn, err := t.publishing.get(ctx)
	if err != nil {
		return nil, err
	}
	// A blocked connection is kept. The broker would not notice its end, and would block the next one too.
	unblocked := conn.unblocked()
	if unblocked.Err() != nil {
		return nil, context.Cause(unblocked)
	}
	defer context.AfterFunc(unblocked, func() { end(context.Cause(unblocked)) })()
	defer time.AfterFunc(confirmTimeout, func() { end(errNoConfirm) }).Stop()
	var c *confirming
	select {
	case c = <-t.idle:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	messages := make([]amqp.Publishing, len(round))
	for i, o := range round {
		messages[i] = encode(o.Message)
	}
	var results []error
	err = until(ctx, func() (err error) { // a write can block as long as an alarm lasts
		defer func() { t.idle <- c }()
		if c == nil || c.conn != conn || c.IsClosed() {
			if c, err = openConfirming(conn); err != nil {
				return err
			}
		}
		if results, err = c.send(ctx, t.settings.exchange(topic), messages); err != nil {
			_ = c.Close() // its late returns must not count for another round
			c = nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return results, nil
}

// confirming is a channel in confirm mode. One round uses it at a time.
type confirming struct {
	*amqp.Channel
	conn    *connection
	returns chan amqp.Return
	closes  chan *amqp.Error
}

func openConfirming(conn *connection) (*confirming, error) {
	ch, err := conn.Channel()
	if err == nil {
		err = ch.Confirm(false)
	}
	if err != nil {
		return nil, err
	}
	return &confirming{
		Channel: ch, conn: conn,
		returns: ch.NotifyReturn(make(chan amqp.Return, maxRound)), closes: ch.NotifyClose(make(chan *amqp.Error, 1)),
	}, nil
}

// send publishes with the flag mandatory, because the broker also confirms a message that no queue
// takes. With the flag it first returns the message.
func (c *confirming) send(ctx context.Context, exchange string, messages []amqp.Publishing) ([]error, error) {
	results := make([]error, len(messages))
	confirms := make([]*amqp.DeferredConfirmation, len(messages))
	for i, msg := range messages {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if results[i] = checkHeaders(msg, c.conn.Config.FrameSize); results[i] != nil {
			continue
		}
		var err error
		if confirms[i], err = c.PublishWithDeferredConfirm(exchange, "", true, false, msg); err != nil {
			return nil, c.whyClosed(err)
		}
	}
	for i, confirm := range confirms {
		if confirm == nil {
			continue
		}
		switch acked, err := confirm.WaitContext(ctx); {
		case err != nil:
			return nil, context.Cause(ctx)
		case !acked && c.IsClosed():
			return nil, c.whyClosed(amqp.ErrClosed)
		case !acked:
			results[i] = errNacked
		}
	}
	for len(c.returns) > 0 {
		returned := <-c.returns
		for i, msg := range messages {
			if msg.Headers[uuidHeader] == returned.Headers[uuidHeader] {
				results[i] = cmp.Or(results[i], errNoQueue)
			}
		}
	}
	return results, nil
}

// whyClosed returns the reason for the end of the channel, or err if there is none.
func (c *confirming) whyClosed(err error) error {
	if c.IsClosed() {
		if reason := <-c.closes; reason != nil {
			return reason
		}
	}
	return err
}

// classify adds the error of package transport that tells an outbox what to do.
func (t *rabbitTransport) classify(err error) error {
	switch {
	case t.publishing.life.Err() != nil:
		return transport.ErrClosed
	case errors.Is(err, transport.ErrTopicUnavailable):
		return err
	case answered(err, amqp.NotFound), answered(err, amqp.AccessRefused), answered(err, amqp.PreconditionFailed):
		return fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, err)
	}
	return unavailable(err)
}

var sizeRefusal = regexp.MustCompile(`message size \d+ is larger than (?:configured )?max size (\d+)`)

// tooLarge returns an error if the broker has closed the channel for a size that msg exceeds.
func tooLarge(err error, msg *message.Message) error {
	if found := sizeRefusal.FindStringSubmatch(err.Error()); found != nil {
		if most, err := strconv.Atoi(found[1]); err == nil && len(msg.Payload) > most {
			return &transport.LimitError{ID: msg.UUID, Limit: "payload bytes (max_message_size of the broker)", Max: most, Got: len(msg.Payload)}
		}
	}
	return nil
}
