package saga

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/saga/internal/backlog"
)

// subscribe adds a subscription for each topic, and one for the deadlines if the saga has any.
func (r *runner[S]) subscribe(d dialect.Dialect) {
	var topics []*event.Topic
	handlers := make(map[*event.Topic][]bus.SubscribeOption)
	for _, step := range r.Steps {
		if step.kind != onEvent {
			continue
		}
		if handlers[step.topic] == nil {
			topics = append(topics, step.topic)
		}
		handlers[step.topic] = append(handlers[step.topic], step.handler(r))
		if keys := r.bus.Keys(step.topic); keys != nil && r.keys[step.topicName] == nil {
			r.keys[step.topicName] = keys
		}
	}
	r.log = private.Of(r.bus).Parts(r.bus, r.deadlines.Name(), r.Name).Logger
	r.waiter = sync.OnceValue(func() *waiter { return r.newWaiter(d) })
	timed := slices.ContainsFunc(r.Steps, func(s Step[S]) bool { return s.kind == onDeadline })
	for _, topic := range topics {
		around := bus.WithMiddleware(withoutVersion)
		if timed {
			around = bus.WithMiddleware(r.waitsOn(topic), withoutVersion)
			handlers[topic] = append(handlers[topic], observing{bus.WithMiddleware(), topic.Name(), r.waiter})
		}
		bus.Subscribe(r.bus, topic, r.Name, append(handlers[topic], r.marked(topic, around))...)
	}
	if timed {
		bus.Handle(r.bus, r.deadlines, r.Name, r.handleDeadline, watching{bus.WithMiddleware(r.waitsOn(r.deadlines)), r.waits, r.waiter})
	}
}

// marked returns o as a [starting] option if an event of topic starts instances.
func (r *runner[S]) marked(topic *event.Topic, o bus.SubscribeOption) bus.SubscribeOption {
	if slices.ContainsFunc(r.Steps, func(s Step[S]) bool { return s.topic == topic && s.starts }) {
		return starting{o}
	}
	return o
}

// starting is an option with one more method, which the bus looks for. The bus then warns if the saga
// is new and the topic has a backlog.
type starting struct{ bus.SubscribeOption }

// StartsInstances does nothing.
func (starting) StartsInstances() {}

// observing is an option with one more method, which the bus looks for. A middleware would miss the
// events that the saga ignores, and those that wait for a rate limit or for the end of an outage.
type observing struct {
	bus.SubscribeOption

	topic  string
	waiter func() *waiter
}

// Delivered notes an event that has come from the broker.
func (o observing) Delivered(env *event.Envelope, metadata map[string]string) (ended func(finished bool)) {
	return o.waiter().backlog.Delivered(o.topic, backlog.Timed(env, metadata))
}

// watching is an option with two more methods, which the bus looks for. CheckHealth shows the waits
// in Bus.Health, and Watch runs as long as the bus.
type watching struct {
	bus.SubscribeOption
	*waits

	waiter func() *waiter
}

// Watch notices outages of the broker, measures the progress of this process, and releases blocked
// events, until ctx is canceled.
func (w watching) Watch(ctx context.Context) {
	var measuring sync.WaitGroup
	defer measuring.Wait()
	measuring.Go(func() { w.waiter().backlog.Measure(ctx) })
	measuring.Go(func() { w.waiter().watchBlocks(ctx, w.waits) })
	w.waiter().backlog.Watch(ctx)
}

func (r *runner[S]) waitsOn(topic *event.Topic) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			return nil, r.waiter().deliver(msg, topic.Name(), next, r.waits)
		}
	}
}

func (r *runner[S]) newWaiter(d dialect.Dialect) *waiter {
	parts := private.Of(r.bus).Parts(r.bus, r.deadlines.Name(), r.Name)
	cfg := backlog.Config{
		Group: r.Name, Transport: parts.Transport, Outboxes: parts.Outboxes, Log: r.log, Limit: cmp.Or(r.DeadlineWait, defaultDeadlineWait),
		Inbox: inboxstore.NewQueueReader(parts.Inbox.DB(), d), Ignores: r.ignores, InstanceOf: r.instanceOf,
		Routes: swap.NewInbox(inboxstore.NewRoutes(parts.Inbox.DB(), d)), Decoders: make(map[string]event.Decoder),
	}
	if !slices.Contains(cfg.Outboxes, r.box) {
		cfg.Outboxes = append(cfg.Outboxes, r.box)
	}
	for _, step := range r.Steps {
		if step.kind == onEvent && !slices.Contains(cfg.Topics, step.topicName) {
			cfg.Topics = append(cfg.Topics, step.topicName)
			cfg.Decoders[step.topicName] = private.Of(r.bus).Parts(r.bus, step.topicName, r.Name).Decoder
		}
	}
	return &waiter{
		saga: r.Name, limit: cfg.Limit, began: sync.OnceValue(time.Now),
		backlog: backlog.New(cfg), inbox: parts.Inbox, log: r.log,
		deadlines: sagastore.NewDeadlineReader(parts.Inbox.DB(), d, r.Name), checks: make(chan struct{}, 1),
	}
}

// ignores is false for a type that the topic does not list, because a decoder may change it.
func (r *runner[S]) ignores(topic, eventType string) bool {
	if r.steps[trigger{onEvent, topic, eventType}].id != nil {
		return false
	}
	return slices.ContainsFunc(r.Steps, func(s Step[S]) bool {
		return s.topicName == topic && slices.Contains(s.topic.Types(), eventType)
	})
}

// instanceOf returns the id of a parked event's instance, or an empty string if it cannot be found.
func (r *runner[S]) instanceOf(ctx context.Context, topic string, env *event.Envelope) (id string) {
	defer func() { _ = recover() }() // the event's own delivery reports a panic
	if r.ignores(topic, env.Type) {
		return NoInstance
	}
	if step, ok := r.steps[trigger{onEvent, topic, env.Type}]; ok {
		if e, err := r.open(ctx, step.topic, env); err == nil {
			id = step.id(e)
		}
	}
	return id
}

// withoutVersion hides an event's aggregate version from the inbox, which would keep an event from
// the saga if a later version of its key came first. That later event does not replace it: it may
// be another answer, or belong to another instance.
func withoutVersion(next message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		if env, err := event.Of(msg); err == nil && env.HasVersion {
			plain := *env
			plain.HasVersion = false
			defer msg.SetContext(msg.Context())
			attach(msg, &plain)
		}
		return next(msg)
	}
}

func attach(msg *message.Message, env *event.Envelope) {
	event.Attach(msg, func(*message.Message) (*event.Envelope, error) { return env, nil })
}
