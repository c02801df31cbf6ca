package swap

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

// Publisher publishes each topic to its transports.
type Publisher struct {
	router *broker.Routes
	to     map[string]message.Publisher
	plans  atomic.Pointer[map[string]Plan] // nil outside a relay
}

// Publisher returns a new *[Publisher].
func (r router) Publisher() message.Publisher {
	p := &Publisher{router: r.Routes, to: make(map[string]message.Publisher)}
	for _, name := range r.Names() {
		p.to[name] = r.Part(name).Publisher()
	}
	return p
}

// Follow makes later calls of Publish use the plans of [Outbox.Update].
func (p *Publisher) Follow(plans map[string]Plan) { p.plans.Store(&plans) }

func (p *Publisher) plan(topic string) Plan {
	if plans := p.plans.Load(); plans != nil {
		if plan, ok := (*plans)[topic]; ok {
			return plan
		}
	}
	plan := Plan{Route: p.router.Route(topic)}
	if plan.From != "" {
		plan.Change = Change{From: plan.From, To: plan.Transport}
	}
	return plan
}

// Publish accepts a message if all transports of the topic have accepted it.
func (p *Publisher) Publish(topic string, msgs ...*message.Message) error {
	var err error
	switch plan := p.plan(topic); {
	case slices.Contains(msgs, nil):
		return fmt.Errorf("route: publish %q: %w: a message is nil", topic, transport.ErrRefused)
	case plan.refusal != nil:
		return failures(topic, msgs, transport.Failed(fmt.Errorf("%w: %w", transport.ErrTopicUnavailable, plan.refusal), len(msgs)))
	case plan.From != "":
		err = p.both(topic, plan, msgs)
	default:
		if err = p.send(plan.Transport, topic, mark{Change: plan.Change, kind: onlyCopy, sent: time.Now()}, msgs); !p.router.Durable(plan.Transport) {
			return err
		}
	}
	// If another transport of the router is not durable, the caller waits for this report.
	failed := transport.Failed(err, len(msgs))
	for i, msg := range msgs {
		if settled := transport.Settled(msg.Context()); settled != nil && failed[i] == nil {
			settled()
		}
	}
	return err
}

// both gives the new transport only what the old one has accepted. So a group that goes back finds
// each event there that it has seen on the new one.
func (p *Publisher) both(topic string, plan Plan, msgs []*message.Message) error {
	now, failed := time.Now(), make(map[int]error)
	for _, to := range []struct{ name, kind string }{{plan.From, oldCopy}, {plan.Transport, newCopy}} {
		var rest []*message.Message
		var index []int
		for i, msg := range msgs {
			if failed[i] == nil {
				rest, index = append(rest, msg), append(index, i)
			}
		}
		if len(rest) == 0 {
			break
		}
		err := p.send(to.name, topic, mark{Change: plan.Change, kind: to.kind, sent: now}, rest)
		if _, listed := errors.AsType[*transport.PublishError](err); err != nil && !listed {
			return err // the caller decides what an error of the whole call means
		}
		for i, err := range transport.Failed(err, len(rest)) {
			failed[index[i]] = err
		}
	}
	return failures(topic, msgs, failed)
}

// send publishes marked copies. A message that has no room for the mark is sent unmarked: groups
// then take it for one that only this transport has, which is safe.
func (p *Publisher) send(name, topic string, m mark, msgs []*message.Message) error {
	limits, copies := p.router.Part(name).Capabilities().Limits, slices.Clone(msgs)
	for i, msg := range msgs {
		if m.To == "" && msg.Metadata[markHeader] == "" { // a dead letter may have the mark of its first topic
			continue
		}
		c := msg.Copy()
		c.SetContext(msg.Context())
		if c.Metadata[markHeader] = m.String(); m.To == "" || limits.Check(c) != nil {
			delete(c.Metadata, markHeader)
		}
		copies[i] = c
	}
	return p.to[name].Publish(topic, copies...)
}

func failures(topic string, msgs []*message.Message, failed map[int]error) error {
	if len(failed) == 0 {
		return nil
	}
	e := &transport.PublishError{Topic: topic}
	for _, i := range slices.Sorted(maps.Keys(failed)) {
		e.Failures = append(e.Failures, transport.Failure{Index: i, ID: msgs[i].UUID, Err: failed[i]})
	}
	return e
}

// Close closes the publishers, but not the transports.
func (p *Publisher) Close() error {
	return broker.Together(slices.Collect(maps.Values(p.to)), message.Publisher.Close)
}
