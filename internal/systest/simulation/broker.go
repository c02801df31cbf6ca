package simulation

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// longestDelay is the broker's limit in plans with long delays. Longer ones wait in the inbox.
const longestDelay = 80 * time.Millisecond

// broker outlives all processes, and remembers each message.
type broker struct {
	backlog

	queues  *queues // the backlog, unless that is a [sharedLog] or a [pubSub]
	journal *journal
	sending sync.Mutex // the queues get the messages in the order of the history
	mu      sync.Mutex
	sent    []*message.Message
}

// backlog has the messages that wait for groups.
type backlog interface {
	transport.Peeker
	transport.Lagger
	addGroup(ctx context.Context, topic, group string) error
	publish(topic string, msg *message.Message) error
	close() error
}

func newBroker(w *world) *broker {
	mode := w.plan.broker
	if mode == memory.SQS && !w.virtual {
		mode = 0 // each retry would take a second
	}
	qs := &queues{mode: mode}
	qs.caps = qs.open().Capabilities()
	return &broker{backlog: qs, queues: qs, journal: &w.journal}
}

func (b *broker) send(msg *message.Message) error {
	if b.queues != nil { // the log waits for the database, and a lock would stop virtual time meanwhile
		b.sending.Lock()
		defer b.sending.Unlock()
	}
	if !b.accept(msg) {
		return nil
	}
	b.remember(msg)
	return b.publish(bodyIn(msg).Topic, msg)
}

// accept notes a message, and returns false if the broker loses it.
func (b *broker) accept(msg *message.Message) bool {
	content := bodyIn(msg)
	fact := model.Send{At: b.journal.now(), Name: content.Name}
	b.journal.note(func(h *model.History) {
		if h.Sends = append(h.Sends, fact); isSpare(msg) {
			h.Spares = append(h.Spares, fact.Name)
		}
	})
	return !slices.Contains(b.journal.facts().Lost, content.ID)
}

// remember keeps messages for late copies.
func (b *broker) remember(msgs ...*message.Message) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sent = append(b.sent, msgs...)
}

func (b *broker) messages() []*message.Message {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.sent)
}

// lateCopy sends a message again. OfLetter chooses among the events that fail, and those
// about which an operator has decided.
type lateCopy struct {
	Message  int
	OfLetter bool
}

func (s lateCopy) run(w *world) {
	orders := w.facts().Orders
	msgs := slices.DeleteFunc(w.broker.messages(), func(m *message.Message) bool {
		b := bodyIn(m)
		return s.OfLetter && b.Script.Failure == "" && !slices.ContainsFunc(orders, func(o model.Order) bool { return o.ID == b.ID })
	})
	if len(msgs) > 0 {
		w.ok("copy", w.broker.send(msgs[s.Message%len(msgs)]))
	}
}

// copyDecided sends each event again about which an operator has decided. Random copies seldom follow
// a decision.
func (w *world) copyDecided() {
	decided := map[string]bool{}
	for _, o := range w.facts().Orders {
		decided[o.ID] = true
	}
	for _, msg := range w.broker.messages() {
		if id := bodyIn(msg).ID; decided[id] {
			delete(decided, id)
			w.ok("copy", w.broker.send(msg))
		}
	}
}

// loseLeases delivers the messages again that a member's group has in flight.
type loseLeases struct{ Member int }

func (s loseLeases) run(w *world) {
	group := w.process(s.Member).service.Name
	if log, ok := w.broker.backlog.(sharedLog); ok {
		log.loseLeases(group)
		return
	}
	if ps, ok := w.broker.backlog.(*pubSub); ok {
		ps.loseLeases(group, func(id string) { w.disturbf("%s loses the lease of %s", group, id) })
		return
	}
	for _, msg := range w.broker.messages() {
		if w.broker.queues.of(group).ExpireLease(bodyIn(msg).Topic, group, msg.UUID) {
			w.disturbf("%s loses the lease of %s", group, msg.UUID)
		}
	}
}

// client is the connection of one process to the broker. It is also its own publisher.
type client struct{ p *process }

func (c client) Publisher() message.Publisher { return c }
func (client) Close() error                   { return nil }

func (c client) Capabilities() transport.Capabilities {
	caps := c.p.world.second.queues.caps // both brokers have the same, unless the first is the log
	caps.Durable, caps.Unordered = true, c.p.world.plan.has("unordered")
	caps.LongestRedelivery = 0 // allows a short retention of ids
	return c.p.world.limitDelays(caps)
}

func (w *world) limitDelays(caps transport.Capabilities) transport.Capabilities {
	if w.plan.has("long-delays") {
		caps.MaxDelay, caps.LongDelay = longestDelay, 0
	}
	if w.plan.has("large-payloads") {
		caps.Limits.MessageBytes = messageLimit
	}
	return caps
}

// asProduced returns a copy of a message of the services' topics. With decoders it has a foreign format.
func (w *world) asProduced(msg *message.Message) *message.Message {
	msg = msg.Copy()
	if w.plan.has("decoders") {
		msg.Metadata[foreignType] = msg.Metadata[header.Type]
		delete(msg.Metadata, header.Type)
	}
	if b := bodyIn(msg); w.plan.has("version-in-body") && !w.plan.has("encryption") && b.showsVersion() && msg.Metadata[header.AggregateVersion] != "" {
		msg.Metadata[header.Inserted] = "true"
		delete(msg.Metadata, header.AggregateVersion)
		delete(msg.Metadata, header.Sequence)
	}
	return msg
}

func (c client) Publish(topic string, msgs ...*message.Message) error {
	return c.publishTo(c.p.world.broker, topic, msgs)
}

func (c client) publishTo(b *broker, topic string, msgs []*message.Message) error {
	w := c.p.world
	if err := c.p.reachBroker(); err != nil {
		return err
	}
	w.takeMessages(msgs)
	send := func(msg *message.Message) error { return b.send(w.asProduced(msg)) }
	if w.topics[topic] == nil { // the history has no Sends of a saga or a reader
		send = func(msg *message.Message) error {
			if topic == ticks.Name() {
				w.noteTick(msg)
			}
			return b.publish(topic, msg.Copy())
		}
		if w.plan.has("late-copies") {
			msgs = slices.Repeat(msgs, 2)
		}
	}
	for _, msg := range msgs {
		if c.p.dead.Load() {
			return errDead
		}
		if err := send(msg); err != nil {
			return err
		}
	}
	return nil
}

func (c client) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	return c.join(c.p.world.broker, cfg)
}

func (c client) join(b *broker, cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	if c.p.world.plan.broker == memory.Kafka {
		c.p.world.disturb(model.Disturbance{What: c.p.name + " joins, so partitions move", Move: true})
	}
	s, err := b.queues.of(cfg.Group).Subscriber(cfg)
	if member, ok := s.(*memory.Subscriber); ok {
		c.p.subscribers.Store(member, nil)
		s = lateSubscriber{member, c.p, cfg.Group}
	}
	return s, err
}
