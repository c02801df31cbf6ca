package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/flow/follow"
	"github.com/seambus/seambus/internal/flow/handover"
	"github.com/seambus/seambus/internal/flow/roster"
	"github.com/seambus/seambus/transport"
)

// Ability is an optional interface whose absence means something else to a caller than a failed call.
type Ability int

// The abilities, each named after its method.
const (
	Lag Ability = iota
	Inspect
	Peek
	Ping
	Incidents
	Retention
	Names
	FindMissing
	Identify
	Broker
	Stream // Follow waits for new messages instead of polling
)

// Can reports whether t has an ability. Call [Transport.For] first.
//
// A broker that cannot be asked must not count as one that has nothing. So Can is true if t is not open yet,
// and for the waiting events of a topic that changes its broker. The call then returns the reason.
func (t Transport) Can(a Ability) bool {
	_, unopened := t.Opened().given.(*Late)
	switch {
	case t.Changing():
		return a == Lag || a == Inspect || a == Peek
	case unopened:
		return a != FindMissing && a != Identify && a != Broker
	case t.Routes() != nil:
		return a == Inspect || a == Ping || a == Incidents || a == Names
	}
	return [...]func(Transport) bool{
		Lag: is[transport.Lagger], Inspect: is[transport.Inspector], Peek: is[transport.Peeker], Ping: is[transport.Pinger],
		Incidents: is[transport.Reporter], Retention: is[transport.Retainer], Names: is[transport.Namer],
		FindMissing: is[transport.Finder], Identify: is[transport.Identifier], Broker: is[transport.InProcess],
		Stream: is[follow.Follower], // the sql transport polls, and is only a follow.Hider
	}[a](t)
}

func is[I any](t Transport) bool {
	_, ok := t.Opened().given.(I)
	return ok
}

// as returns the driver's transport as an I. The error says why it is not open, or is [errors.ErrUnsupported].
func as[I any](t Transport) (i I, err error) {
	if late, ok := t.given.(*Late); ok {
		if t.given, err = late.open(); err != nil {
			return i, err
		}
	}
	i, ok := t.given.(I)
	if !ok {
		return i, fmt.Errorf("%s: %w", t.Capabilities().Name, errors.ErrUnsupported)
	}
	return i, nil
}

// Lag implements [transport.Lagger]. During a change it returns the larger count.
func (t Transport) Lag(ctx context.Context, topic, group string) (int64, error) {
	if t = t.For(topic); !t.Changing() {
		l, err := as[transport.Lagger](t)
		if err != nil {
			return 0, err
		}
		return l.Lag(ctx, topic, group)
	}
	both := t.Each(topic)
	if !both[0].Can(Lag) || !both[1].Can(Lag) {
		return 0, fmt.Errorf("one of the topic's two transports does not report its lag: %w", errors.ErrUnsupported)
	}
	onOld, errOld := both[0].Lag(ctx, topic, group)
	onNew, errNew := both[1].Lag(ctx, topic, group)
	return max(onOld, onNew), pairError(errOld, errNew)
}

// Inspect returns what t can tell about a group. The rest is unknown. During a change it returns the larger
// values, because the group must finish the copies on both brokers.
func (t Transport) Inspect(ctx context.Context, topic, group string) (state transport.GroupState, err error) {
	state = transport.GroupState{Lag: -1, Oldest: -1, Members: -1}
	switch t = t.For(topic); {
	case t.Changing():
		states, err := t.InspectEach(ctx, topic, group)
		return Larger(states[0], states[1]), err
	case t.Routes() != nil:
		return t.Inspect(ctx, topic, group)
	case t.Can(Inspect):
		i, err := as[transport.Inspector](t)
		if err != nil {
			return state, err
		}
		return i.Inspect(ctx, topic, group)
	case t.Can(Lag):
		state.Lag, err = t.Lag(ctx, topic, group)
	}
	return state, err
}

// InspectEach returns what each transport of a topic tells about a group, the old one first.
func (t Transport) InspectEach(ctx context.Context, topic, group string) (states []transport.GroupState, _ error) {
	var errs [2]error
	for i, one := range t.Each(topic) {
		state, err := one.Inspect(ctx, topic, group)
		states, errs[i] = append(states, state), err
	}
	return states, pairError(errs[0], errs[1])
}

// Peek implements [transport.Peeker]. During a change it shows the messages of both brokers, so it may show
// an event twice.
func (t Transport) Peek(ctx context.Context, topic, group string, see func(*message.Message)) error {
	each := t.Each(topic)
	for _, one := range each {
		if len(each) > 1 && !one.Can(Peek) {
			return fmt.Errorf("the topic is moving to another broker, and %s cannot list its waiting events: %w", one.Capabilities().Name, errors.ErrUnsupported)
		}
		p, err := as[transport.Peeker](one)
		if err == nil {
			err = p.Peek(ctx, topic, group, see)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Follow implements [follow.Follower]. During a change it follows the new broker.
func (t Transport) Follow(ctx context.Context, topic string) (next follow.Next, stop func(), _ error) {
	t = t.For(topic)
	f, err := as[follow.Follower](t)
	if h, hiddenErr := as[follow.Hider](t); hiddenErr == nil {
		f, err = follow.Of(h), nil
	}
	if err != nil {
		return nil, nil, err
	}
	return f.Follow(ctx, topic)
}

// BeginWithNew implements [transport.Beginner]. Call it only for a group that has never read the topic: a
// group that changes its broker needs all messages of the new one.
//
// The old broker is first, and its time counts. An event in between then comes only from there, and the
// gate keeps later events behind it.
func (t Transport) BeginWithNew(ctx context.Context, topic, group string) (began time.Time, _ error) {
	for i, one := range t.Each(topic) {
		b, err := as[transport.Beginner](one)
		if errors.Is(err, errors.ErrUnsupported) {
			err = fmt.Errorf("transport %q cannot skip earlier events: %w", one.Capabilities().Name, errors.ErrUnsupported)
		}
		if err != nil {
			return began, err
		}
		at, err := b.BeginWithNew(ctx, topic, group)
		if i == 0 {
			began = at
		}
		if err != nil {
			return began, err
		}
	}
	return began, nil
}

// Copier returns the transport of a topic if it can copy a group's position, or nil. It also returns
// nil during a change, and if t is not open yet.
func (t Transport) Copier(topic string) handover.Copier {
	if t = t.For(topic); t.Changing() {
		return nil
	}
	if h, ok := t.given.(handover.Hider); ok {
		return handover.Of(h)
	}
	c, _ := t.given.(handover.Copier)
	return c
}

// Retention implements [transport.Retainer]. During a change it asks the new broker.
func (t Transport) Retention(ctx context.Context, topic string) (time.Duration, error) {
	r, err := as[transport.Retainer](t.For(topic))
	if err != nil {
		return 0, err
	}
	return r.Retention(ctx, topic)
}

// FindMissing implements [transport.Finder]. During a change it asks the new broker. Without that ability it
// finds nothing.
func (t Transport) FindMissing(ctx context.Context, topic, group string) (string, error) {
	if f, ok := t.For(topic).given.(transport.Finder); ok {
		return f.FindMissing(ctx, topic, group)
	}
	return "", nil
}

// Identify implements [transport.Identifier]. During a change it asks the new broker.
func (t Transport) Identify(ctx context.Context, topic, group string) (transport.Identity, error) {
	i, err := as[transport.Identifier](t.For(topic))
	if err != nil {
		return transport.Identity{}, err
	}
	return i.Identify(ctx, topic, group)
}

// BrokerID returns an ID that the broker keeps for as long as its data, also at a new address. It is
// empty if the broker has none, or if t is not open yet. Call [Transport.For] first.
func (t Transport) BrokerID() string {
	if i, ok := t.Opened().given.(interface{ BrokerID() string }); ok {
		return i.BrokerID()
	}
	return ""
}

// Listers returns the transports of a topic whose brokers name the members of a group.
func (t Transport) Listers(topic string) (all []roster.Lister) {
	for _, one := range t.Each(topic) {
		if l, ok := one.given.(roster.Lister); ok {
			all = append(all, l)
		}
	}
	return all
}

// Ping says why t is not open, or else asks the broker if it can. It asks several at the same time, so that
// one without an answer does not hide the others.
func (t Transport) Ping(ctx context.Context) error {
	if r := t.Routes(); r != nil {
		return Together(r.Names(), func(name string) error {
			if err := r.Part(name).Ping(ctx); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		})
	}
	switch one := t.Opened().given.(type) {
	case *Late:
		return one.Err()
	case transport.Pinger:
		return one.Ping(ctx)
	}
	return nil
}

// Incidents implements [transport.Reporter].
func (t Transport) Incidents() (all []transport.Incident) {
	if r := t.Routes(); r != nil {
		for _, name := range r.Names() {
			all = append(all, r.Part(name).Incidents()...)
		}
	} else if one, ok := t.Opened().given.(transport.Reporter); ok {
		all = one.Incidents()
	}
	return all
}

// CheckTopic implements [transport.TopicChecker]. A transport that is not open yet accepts each topic.
func (t Transport) CheckTopic(topic string) (err error) {
	switch r := t.Routes(); {
	case r == nil:
		if c, ok := t.Opened().given.(transport.TopicChecker); ok {
			return c.CheckTopic(topic)
		}
	case topic != "" || len(r.byTopic) == 0:
		for _, one := range t.Each(topic) {
			err = errors.Join(err, one.CheckTopic(topic))
		}
	}
	return err
}

// Broker implements [transport.InProcess]. It returns nil unless the broker runs in this process.
func (t Transport) Broker() any {
	if local, ok := t.given.(transport.InProcess); ok && !t.Changing() {
		return local.Broker()
	}
	return nil
}

// Locate implements [transport.Locator]. It returns "" if the place is unknown, or is changing.
func (t Transport) Locate(topic, group string) string {
	if t = t.For(topic); !t.Changing() {
		if l, ok := t.sketched().(transport.Locator); ok {
			return l.Locate(topic, group)
		}
	}
	return ""
}

// sketched returns the driver's transport, or its settings if t is a [Late].
func (t Transport) sketched() any {
	if late, ok := t.given.(*Late); ok {
		return late.sketch
	}
	return t.given
}

// Names implements [transport.Namer]. A topic that changes its broker has the names of the new one.
func (t Transport) Names() (topics, groups map[string]string) {
	r := t.Routes()
	if r == nil {
		if n, ok := t.sketched().(transport.Namer); ok {
			return n.Names()
		}
		return nil, nil
	}
	topics, groups = make(map[string]string), make(map[string]string)
	ofTopics, ofGroups := r.Part(r.fallback).Names()
	maps.Copy(topics, ofTopics)
	maps.Copy(groups, ofGroups)
	for topic, route := range r.byTopic {
		ofTopics, ofGroups = r.Part(route.Transport).Names()
		topics[topic], groups[topic] = cmp.Or(ofTopics[topic], ofTopics["*"], "*"), cmp.Or(ofGroups[topic], ofGroups["*"], "*")
		for key, name := range ofGroups {
			if group, single := strings.CutPrefix(key, "*/"); single {
				groups[topic+"/"+group] = name
			}
		}
	}
	return topics, groups
}
