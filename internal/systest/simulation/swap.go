package simulation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/route"
)

// With the feature swap, the topics move to a second broker. The operator is careless: each process gets
// any of the three configurations at any time. The model expects each event once and in order, as always.

var (
	onFirst  = route.Topic{Transport: "first"}
	onBoth   = route.Topic{Transport: "second", From: "first"}
	onSecond = route.Topic{Transport: "second"}
)

// drawSwap inserts deployments into the steps of a plan.
func drawSwap(d dice, offer func(name string, percent int)) {
	p, percent := d.plan, 40
	if p.has("backfill") { // a group that begins on the second broker has no claim to the events of the first
		percent = 0
	}
	offer("swap", percent)
	for range 8 {
		s := deployment{Member: oneOf(d, -1, -1, -1, 0, 1, 2, 3), Route: oneOf(d, onFirst, onBoth, onBoth, onBoth, onSecond, onSecond)}
		if at := d.below(len(p.steps) + 1); p.has("swap") {
			p.steps = slices.Insert(p.steps, at, step(s))
		}
	}
}

// deployment restarts a member with another route. Member -1 stands for all.
type deployment struct {
	Member int
	Route  route.Topic
}

func (s deployment) run(w *world) {
	if s.Route == onSecond && !w.beganOnFirst() {
		return
	}
	if w.route = s.Route; s.Route == onSecond {
		rollout := model.LastRollout{Begin: w.now()}
		w.note(func(h *model.History) { h.LastRollouts = append(h.LastRollouts, rollout) })
	}
	for i, p := range *w.members.Load() {
		if s.Member < 0 || p == w.process(s.Member) {
			shutDown{Member: i}.run(w)
			w.restart()
		}
	}
	w.deploySagas(s.Member)
	if s.Member < 0 && s.Route != onSecond {
		w.endLastRollouts()
	}
}

// endLastRollouts is called when no process reads only the second broker any more.
func (w *world) endLastRollouts() {
	end := w.now() + time.Second // each member has then read its group's progress
	w.note(func(h *model.History) {
		for i := range h.LastRollouts {
			h.LastRollouts[i].End = cmp.Or(h.LastRollouts[i].End, end)
		}
	})
}

// isSpare reports whether msg is the copy that a relay publishes after the old broker has accepted the event.
func isSpare(msg *message.Message) bool {
	return slices.Contains(strings.Fields(msg.Metadata["seambus_swap"]), "new")
}

// beganOnFirst reports whether the tables show that all groups and relays have begun on the first broker.
func (w *world) beganOnFirst() bool {
	for _, prefix := range w.plan.outboxPrefixes() {
		if w.count(prefix+`outbox_routes`) < 1 {
			return false
		}
	}
	return w.count(`seambus_routes`) >= (len(w.plan.services)+len(w.plan.copiers()))*len(w.topics)+len(w.plan.sagaTopicNames())
}

// drawSecondTry inserts a secondTry before the first deployment that would make it impossible.
func drawSecondTry(d dice, offer func(name string, percent int)) {
	p := d.plan
	if !p.has("swap") {
		return
	}
	offer("second-try", 60)
	s := secondTry{First: drawWrites(d, drawRecord), Between: drawWrites(d, drawRecord), Lasts: d.milliseconds(5, 100, 700)}
	last := slices.IndexFunc(p.steps, func(s step) bool { d, ok := s.(deployment); return ok && d.Route == onSecond })
	if last < 0 {
		last = len(p.steps)
	}
	if at := d.below(last + 1); p.has("second-try") {
		p.steps = slices.Insert(p.steps, at, step(s))
	}
}

// secondTry begins a change, and takes it back while the second broker has copies. It begins again when
// a short retention has deleted their ids.
type secondTry struct {
	First, Between writes
	Lasts          time.Duration
}

func (s secondTry) run(w *world) {
	deployment{Member: -1, Route: onBoth}.run(w)
	s.First.run(w)
	await.Work(s.Lasts)
	deployment{Member: -1, Route: onFirst}.run(w)
	s.Between.run(w)
	await.Work(3 * retention)
	if w.finishedFirst() {
		fact := model.SecondTry{}
		parked, err := w.inbox.Parked(w.quiet, inbox.Filter{NoPayload: true, Limit: all})
		stale, staleErr := w.inbox.Parked(w.quiet, inbox.Filter{State: inbox.StateStale, NoPayload: true, Limit: all})
		parked = append(parked, stale...)
		for i := range parked {
			fact.Parked = append(fact.Parked, parked[i].ID)
		}
		if fact.At = w.now(); w.ok("list events", errors.Join(err, staleErr)) && w.finishedFirst() {
			w.note(func(h *model.History) { h.SecondTries = append(h.SecondTries, fact) })
		}
	}
	deployment{Member: -1, Route: onBoth}.run(w)
}

// finishedFirst reports whether the first broker has nothing for the groups.
func (w *world) finishedFirst() bool {
	for _, g := range w.facts().Groups {
		for topic := range w.topics {
			if lag, err := w.broker.Lag(w.quiet, topic, g.Name); !w.ok("lag", err) || lag > 0 {
				return false
			}
		}
	}
	return true
}

// endSwap deploys what a waiting group or relay asks for.
func (w *world) endSwap() {
	if w.plan.has("swap") {
		deployment{Member: -1, Route: onBoth}.run(w)
	}
}

// connect returns the transport of a process.
func (p *process) connect(r route.Topic) transport.Transport {
	switch w := p.world; {
	case w.plan.has("unordered"):
		return p.openPubSub(w.broker.backlog.(*pubSub))
	case p.log != nil:
		return p.withSecond(logClient{p.log, p}, r)
	case w.plan.has("swap"):
		return p.withSecond(side{client{p}, w.broker}, r)
	}
	return client{p}
}

// withSecond returns first, or both brokers if the plan has two.
func (p *process) withSecond(first transport.Transport, r route.Topic) transport.Transport {
	w := p.world
	if !w.plan.has("swap") {
		return first
	}
	topics := make(map[string]route.Topic)
	for _, topic := range slices.Concat(w.plan.topics(), w.plan.sagaTopicNames()) {
		topics[topic] = r
	}
	t, err := route.New(map[string]transport.Transport{"first": first, "second": side{client{p}, w.second}}, "first", topics)
	w.ok("route", err)
	return t
}

// side is the connection of a process to one of the two brokers.
type side struct {
	client
	broker *broker
}

func (s side) Publisher() message.Publisher { return s }

func (s side) Publish(topic string, msgs ...*message.Message) error {
	return s.publishTo(s.broker, topic, msgs)
}

func (s side) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	return s.join(s.broker, cfg)
}

func (s side) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	return s.broker.Peek(ctx, topic, group, see)
}
