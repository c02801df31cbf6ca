package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

// Events wait in the producer's outbox until the topic has its first binding. If a service bound its
// queues one by one, only the first would receive them all. So the queues are first bound to a staging
// exchange, and a single binding then connects that exchange to the topic. The direct bindings follow,
// and the staging exchange is deleted. RabbitMQ delivers a message to a queue once, even on two routes.

// Prepare creates the queues of several groups and connects them to the topic atomically. It does
// nothing without the setting create. See [transport.Preparer].
func (t *rabbitTransport) Prepare(ctx context.Context, topic string, groups []string) error {
	if !t.settings.Create {
		return nil
	}
	var queues []queue
	for _, group := range groups {
		queues = append(queues, queue{name: t.settings.queue(topic, group), topic: topic})
	}
	err := t.bindTogether(ctx, queues)
	if answered(err, amqp.InternalError) {
		// RabbitMQ can close the connection if another replica deletes the staging exchange at the
		// same moment. Every step is idempotent, so they can be repeated.
		err = t.bindTogether(ctx, queues)
	}
	if err != nil {
		return fmt.Errorf("rabbitmq: prepare the groups of topic %q: %w", topic, err)
	}
	return nil
}

// bindTogether binds the queues of one topic through a staging exchange.
func (t *rabbitTransport) bindTogether(ctx context.Context, queues []queue) error {
	staged, err := t.stage(ctx, queues)
	if err != nil {
		return err
	}
	if err := errors.Join(inParallel(queues, func(q queue) error { return t.bind(ctx, q, staged.kind) })...); err != nil {
		return err
	}
	return t.unstage(ctx, staged)
}

// staging is the result of stage.
type staging struct {
	exchange string // empty if there is nothing to delete
	kind     string // the type of the topic's exchange
}

// stage creates the queues of one topic, and routes the topic to them through a staging exchange. After
// a crash that exchange keeps routing until the next start deletes it.
func (t *rabbitTransport) stage(ctx context.Context, queues []queue) (s staging, err error) {
	if s.kind, _, err = t.ensureExchangeType(ctx, queues[0].topic); err != nil {
		return s, err
	}
	if err := errors.Join(inParallel(queues, func(q queue) error { return t.ensureUnbound(ctx, q) })...); err != nil {
		return s, err
	}
	// Permissions are granted by name, so an exchange with the name of a queue needs no additional ones.
	name := slices.MinFunc(queues, func(a, b queue) int { return strings.Compare(a.name, b.name) }).name
	err = t.request(ctx, func(ch *amqp.Channel) error {
		// Being internal and auto-delete, it is never equivalent to a user's exchange of the same name.
		return ch.ExchangeDeclare(name, amqp.ExchangeFanout, true, true, true, false, nil)
	})
	if err == nil {
		s.exchange = name
		err = t.request(ctx, func(ch *amqp.Channel) error {
			for _, q := range queues {
				if err := ch.QueueBind(q.name, "", name, false, nil); err != nil {
					return err
				}
			}
			return ch.ExchangeBind(name, bindingKey(s.kind), t.settings.exchange(queues[0].topic), false, nil)
		})
	}
	switch {
	case isMissing(err): // another replica has finished, and has deleted the exchange
	case answered(err, amqp.PreconditionFailed), answered(err, amqp.AccessRefused):
		if slices.ContainsFunc(queues, func(q queue) bool { _, isNew := t.created.Load(q.name); return isNew }) {
			t.log.WarnContext(ctx, "new queues are bound one by one, so some may miss events that wait in an outbox",
				"topic", queues[0].topic, "staging_exchange", name, "error", err)
		}
	case err != nil:
		return s, fmt.Errorf("bind the queues through the staging exchange %q: %w", name, err)
	}
	return s, nil
}

// unstage deletes the staging exchange. All its queues must have their direct binding.
func (t *rabbitTransport) unstage(ctx context.Context, s staging) error {
	if s.exchange == "" {
		return nil
	}
	if err := t.request(ctx, func(ch *amqp.Channel) error { return ch.ExchangeDelete(s.exchange, false, false) }); err != nil {
		return fmt.Errorf("delete the staging exchange %q: %w", s.exchange, err)
	}
	return nil
}

// withStaging calls bind, which binds the queues directly, while each topic with several queues is staged.
func (t *rabbitTransport) withStaging(ctx context.Context, queues []queue, bind func() error) error {
	byTopic := make(map[string][]queue)
	for _, q := range queues {
		byTopic[q.topic] = append(byTopic[q.topic], q)
	}
	var shared [][]queue
	for _, ofTopic := range byTopic {
		if len(ofTopic) > 1 {
			shared = append(shared, ofTopic)
		}
	}
	staged := inParallel(shared, func(ofTopic []queue) staging {
		s, _ := t.stage(ctx, ofTopic) // bind reports the error for each queue
		return s
	})
	if err := bind(); err != nil {
		return err
	}
	return errors.Join(inParallel(staged, func(s staging) error { return t.unstage(ctx, s) })...)
}
