package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

const (
	createRemedy    = "run `seambus create`, or set create to true"
	exchangeRemedy  = "delete it, and recreate it with `seambus create`; see docs/reference/rabbitmq.md"
	argumentsRemedy = "stop the producers and drain the queue first, because deleting it deletes its messages; then recreate it " +
		"with `seambus create`, and set limits by policy; see docs/reference/rabbitmq.md"
)

// queue is a queue that a program needs, and the topic to which it is bound.
type queue struct {
	name, topic string
	dead        bool // it keeps dead letters, and has no consumer
}

// queues returns the queues of needs. A topic for dead letters that the program does not read gets a
// queue with its own name, because an exchange alone keeps nothing.
func (s *Settings) queues(needs transport.Needs) (all []queue) {
	for _, sub := range needs.Subscriptions {
		all = append(all, queue{name: s.queue(sub.Topic, sub.Group), topic: sub.Topic})
	}
	for _, topic := range needs.DeadLetters {
		if !slices.ContainsFunc(all, func(q queue) bool { return q.topic == topic }) {
			all = append(all, s.deadQueue(topic))
		}
	}
	return all
}

func (s *Settings) deadQueue(topic string) queue {
	return queue{name: s.exchange(topic), topic: topic, dead: true}
}

// isDeadLetter reports whether msg is a dead letter on its way to topic. A letter that fills a whole
// message has no metadata, so the default topics of this process's groups count too.
func (t *rabbitTransport) isDeadLetter(topic string, msg *message.Message) bool {
	for key := range t.sources.Range {
		if sub := key.(*source).sub; topic == sub.Topic+"_"+sub.Group+"_dead" {
			return true
		}
	}
	origin := msg.Metadata[event.MetaDeadTopic]
	return origin != "" && origin != topic
}

// isMissing reports whether the broker has said that an exchange or a queue does not exist.
func isMissing(err error) bool {
	return answered(err, amqp.NotFound) && strings.Contains(err.Error(), "NOT_FOUND - no ")
}

func (t *rabbitTransport) findExchange(ctx context.Context, name string) error {
	return t.request(ctx, func(ch *amqp.Channel) error {
		return ch.ExchangeDeclarePassive(name, amqp.ExchangeFanout, true, false, false, false, nil)
	})
}

func (t *rabbitTransport) findQueue(ctx context.Context, name string) (amqp.Queue, error) {
	var found amqp.Queue
	err := t.request(ctx, func(ch *amqp.Channel) (err error) {
		found, err = ch.QueueDeclarePassive(name, true, false, false, false, nil)
		return err
	})
	if err != nil {
		return amqp.Queue{}, err // the request may still write to found
	}
	return found, nil
}

// ensure checks or creates an exchange or a queue. found is the result of the search for it. An
// existing one is declared too, so that the broker compares its type and arguments.
func (t *rabbitTransport) ensure(what string, found error, declare func() error) (created bool, _ error) {
	missing := isMissing(found)
	switch {
	case missing && !t.settings.Create:
		return false, fmt.Errorf("%s does not exist: %s: %w", what, createRemedy, found)
	case answered(found, amqp.AccessRefused) && !t.settings.Create: // some versions want the right to configure
		return false, nil
	case found != nil && !missing:
		return false, fmt.Errorf("%s: %w", what, found)
	case t.needs.ReadOnly:
		return false, nil
	}
	switch err := declare(); {
	case errors.Is(err, errUnfit):
		return false, fmt.Errorf("%s %w", what, err)
	case answered(err, amqp.AccessRefused) && !missing: // only `seambus check` can compare it then
	case err != nil:
		return false, fmt.Errorf("declare %s: %w", what, err)
	}
	return missing, nil
}

func (t *rabbitTransport) ensureExchange(ctx context.Context, topic string) error {
	_, _, err := t.ensureExchangeType(ctx, topic)
	return err
}

// ensureExchangeType checks or creates an exchange, and returns its type. The type is empty if the user
// has no right to compare it.
func (t *rabbitTransport) ensureExchangeType(ctx context.Context, topic string) (kind string, created bool, err error) {
	name := t.settings.exchange(topic)
	if err := checkName("exchange", name); err != nil {
		return "", false, err
	}
	created, err = t.ensure(fmt.Sprintf("exchange %q", name), t.findExchange(ctx, name), func() (err error) {
		kind, err = t.declareExchange(ctx, name)
		return err
	})
	return kind, created, err
}

// ensureQueue checks or creates a queue, its exchange and the binding. AMQP cannot ask for a binding,
// so it is made each time, and not checked without the setting create.
func (t *rabbitTransport) ensureQueue(ctx context.Context, q queue) (created bool, err error) {
	kind, _, err := t.ensureExchangeType(ctx, q.topic)
	if err != nil {
		return false, errors.Join(checkName("queue", q.name), err)
	}
	err = t.ensureUnbound(ctx, q)
	if _, created = t.created.LoadAndDelete(q.name); err != nil || !t.settings.Create {
		return created, err
	}
	return created, t.bind(ctx, q, kind)
}

// ensureUnbound checks or creates a queue without binding it.
func (t *rabbitTransport) ensureUnbound(ctx context.Context, q queue) error {
	if err := checkName("queue", q.name); err != nil {
		return err
	}
	if other, _ := t.bound.LoadOrStore(q.name, q.topic); other != q.topic { // CheckNeeds does not see groups that are only in code
		return sharedQueueError(q, other.(string))
	}
	_, found := t.findQueue(ctx, q.name)
	created, err := t.ensure(fmt.Sprintf("queue %q", q.name), found, func() error { return t.declareQueue(ctx, q, isMissing(found)) })
	if created {
		t.created.Store(q.name, true)
	}
	return err
}

// bind binds a queue to its topic's exchange, which has the type kind.
func (t *rabbitTransport) bind(ctx context.Context, q queue, kind string) error {
	err := t.request(ctx, func(ch *amqp.Channel) error {
		return ch.QueueBind(q.name, bindingKey(kind), t.settings.exchange(q.topic), false, nil)
	})
	if err != nil {
		return fmt.Errorf("bind queue %q: %w", q.name, err)
	}
	return nil
}

// BeginWithNew checks or creates the group's queue. The queue is the group's position: it has the
// messages since it was bound, and BeginWithNew removes none. See [transport.Beginner].
func (t *rabbitTransport) BeginWithNew(ctx context.Context, topic, group string) (time.Time, error) {
	created, err := t.ensureQueue(ctx, queue{name: t.settings.queue(topic, group), topic: topic})
	if err != nil {
		return time.Time{}, fmt.Errorf("rabbitmq: begin group %q of topic %q: %w", group, topic, err)
	}
	if !created {
		return time.Time{}, nil
	}
	return time.Now(), nil
}

// CreateMissing creates the exchanges, queues and bindings of needs. See [transport.Creator].
func (s *Settings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	settings := *s
	settings.Create, needs.ReadOnly = true, false
	t, err := settings.connect(ctx, needs)
	if err != nil {
		return err
	}
	exchanges := reportInOrder(needs, needs.Topics(), func(needs transport.Needs, topic string) error { return t.restoreExchange(ctx, needs, topic) })
	queues := s.queues(needs)
	err = t.withStaging(ctx, queues, func() error {
		return errors.Join(reportInOrder(needs, queues, func(needs transport.Needs, q queue) error { return t.restoreQueue(ctx, needs, q) })...)
	})
	return errors.Join(append(exchanges, err, t.Close())...)
}

// Plan returns the exchanges, queues and bindings that CreateMissing would create. Checking the
// binding of an existing queue requires the management setting. See [transport.Planner].
func (s *Settings) Plan(ctx context.Context, needs transport.Needs) (all []transport.Resource, _ error) {
	t, err := s.connect(ctx, needs)
	if err != nil {
		return nil, err
	}
	var errs []error
	add := func(found error, kind, name string, settings map[string]any) {
		if err := checkName(kind, name); err != nil {
			errs = append(errs, err)
		} else if isMissing(found) {
			all = append(all, transport.Resource{Kind: kind, Name: name, Settings: settings})
		} else if found != nil {
			errs = append(errs, fmt.Errorf("%s %q: %w", kind, name, found))
		}
	}
	for _, topic := range needs.Topics() {
		name := s.exchange(topic)
		add(t.findExchange(ctx, name), "exchange", name, map[string]any{"type": amqp.ExchangeFanout, "durable": true})
	}
	for _, q := range s.queues(needs) {
		_, found := t.findQueue(ctx, q.name)
		add(found, "queue", q.name, map[string]any{"durable": true, "arguments": q.newArguments(t.version())})
		bound, unknown := t.isBound(ctx, q)
		if isMissing(found) || !bound && unknown == nil {
			all = append(all, t.plannedBinding(ctx, q))
		} else if unknown != nil {
			tellf(needs.Warn, "it is unknown whether queue %q is bound: %v", q.name, unknown)
		}
	}
	return all, errors.Join(append(errs, t.Close())...)
}

// plannedBinding takes the exchange for a fanout, unless the management API shows another type.
func (t *rabbitTransport) plannedBinding(ctx context.Context, q queue) transport.Resource {
	exchange := t.settings.exchange(q.topic)
	info := struct {
		Type string `json:"type"`
	}{amqp.ExchangeFanout}
	if t.settings.Management != "" {
		_ = t.get(ctx, &info, nil, "exchanges", exchange) // it fails for an exchange that is only planned
	}
	settings := map[string]any{"source": exchange, "destination": q.name, "routing_key": bindingKey(info.Type)}
	return transport.Resource{Kind: "binding", Name: exchange + "/" + q.name, Settings: settings}
}

// restoreExchange is ensureExchange with a report.
func (t *rabbitTransport) restoreExchange(ctx context.Context, needs transport.Needs, topic string) error {
	_, created, err := t.ensureExchangeType(ctx, topic)
	if created {
		tellf(needs.Changed, "created exchange %q", t.settings.exchange(topic))
	}
	if err == nil {
		tellf(needs.Found, "exchange %q exists", t.settings.exchange(topic))
	}
	return err
}

// restoreQueue is ensureQueue with a report, also of the binding of a queue that existed.
func (t *rabbitTransport) restoreQueue(ctx context.Context, needs transport.Needs, q queue) error {
	bound, unknown := t.isBound(ctx, q)
	created, err := t.ensureQueue(ctx, q)
	done := fmt.Sprintf("bound queue %q to exchange %q", q.name, t.settings.exchange(q.topic))
	if created {
		tellf(needs.Changed, "created queue %q", q.name)
	}
	switch {
	case err != nil, created, bound:
	case unknown != nil:
		tellf(needs.MaybeChanged, "%s; it is unknown whether the binding was missing: %v", done, unknown)
	default:
		tellf(needs.Changed, "%s; it missed the events that were published while it was not bound", done)
	}
	if err == nil {
		tellf(needs.Found, "queue %q exists and is bound", q.name)
	}
	return err
}

var errBindingsHidden = errors.New("AMQP does not show bindings: set management")

// isBound asks the management API whether a queue gets all messages of its topic's exchange.
func (t *rabbitTransport) isBound(ctx context.Context, q queue) (bool, error) {
	if t.settings.Management == "" {
		return false, errBindingsHidden
	}
	var bindings []binding
	if err := t.get(ctx, &bindings, nil, "queues", q.name, "bindings"); err != nil {
		return false, err
	}
	return t.getsAll(ctx, bindings, t.settings.exchange(q.topic))
}

// FindMissing names the exchange, the queue or the binding of a group if that does not exist; see
// [transport.Finder]. It needs the setting management for the binding.
func (t *rabbitTransport) FindMissing(ctx context.Context, topic, group string) (string, error) {
	q, exchange := queue{name: t.settings.queue(topic, group), topic: topic}, t.settings.exchange(topic)
	if err := errors.Join(checkName("exchange", exchange), checkName("queue", q.name)); err != nil {
		return "", fmt.Errorf("rabbitmq: %w", err)
	}
	if isMissing(t.findExchange(ctx, exchange)) {
		return fmt.Sprintf("exchange %q", exchange), nil
	}
	if _, err := t.findQueue(ctx, q.name); isMissing(err) {
		return fmt.Sprintf("queue %q", q.name), nil
	}
	switch bound, err := t.isBound(ctx, q); {
	case err != nil:
		return "", fmt.Errorf("rabbitmq: find the binding of queue %q: %w", q.name, err)
	case !bound:
		return fmt.Sprintf("the binding of queue %q to exchange %q", q.name, exchange), nil
	}
	return "", nil
}
