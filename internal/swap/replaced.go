package swap

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
)

// A process cannot ask a broker that its configuration no longer names. So relays and groups store the kind
// and the ID of their broker, also without a router. If they find another broker there, they wait until the
// topic's route has From or Force.

// Broker identifies a broker independently of its address. Relays store it as JSON.
// The address is not compared, because it can change for harmless reasons.
type Broker struct {
	// Kind is the result of [Kind].
	Kind string `json:"broker"`
	// ID is empty if the broker has none, if it is not connected yet, or if an earlier release stored the value.
	ID string `json:"broker_id,omitempty"`
}

// BrokerOf returns the broker that has a topic's earlier events. The empty topic stands for the default transport.
func BrokerOf(t broker.Transport, topic string) Broker {
	return Broker{Kind: Kind(t, topic), ID: t.Each(topic)[0].BrokerID()}
}

// Replaces reports whether b is known to be another broker than former. A missing value counts as equal.
func (b Broker) Replaces(former Broker) bool {
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(b.Kind, former.Kind) || differ(b.ID, former.ID)
}

// NameBeside returns the name of b in a message that is also about other.
func (b Broker) NameBeside(other Broker) string {
	if b.Kind != other.Kind {
		return b.Kind
	}
	return fmt.Sprintf("another %s broker (ID %s)", b.Kind, b.ID)
}

// Kind returns the kind of the broker that has a topic's earlier events. The empty topic stands for the
// default transport. The kind is empty if the broker keeps nothing after the end of the process.
func Kind(t broker.Transport, topic string) string {
	switch caps := t.Each(topic)[0].Capabilities(); {
	case !caps.Durable, strings.HasPrefix(caps.Name, "memory"): // memory also imitates durable brokers
		return ""
	case caps.Name == "watermill-kafka", caps.Name == "watermill-sqs": // other clients of the same topics and queues
		return strings.TrimPrefix(caps.Name, "watermill-")
	default:
		return caps.Name
	}
}

// nameOf returns the name of the router's transport for a broker. If it has none, it returns the kind.
func nameOf(r *broker.Routes, b Broker) (name string, found bool) {
	for _, name := range slices.Concat([]string{b.Kind}, r.Names()) {
		if t := r.Part(name); t.Exists() && Kind(t, "") == b.Kind && !BrokerOf(t, "").Replaces(b) {
			return name, true
		}
	}
	return b.Kind, false
}

// ReplacedRemedy says what to do after the broker former was replaced by that of t for these topics.
func ReplacedRemedy(former Broker, t broker.Transport, topics ...string) string {
	var forced []string
	for _, topic := range topics {
		name := t.NameFor(topic)
		if r := t.Routes(); r != nil {
			name = r.Route(topic).Transport
		}
		forced = append(forced, fmt.Sprintf("%s: {transport: %s, force: true}", topic, name))
	}
	if kind := Kind(t, topics[0]); kind != former.Kind {
		return fmt.Sprintf("undo the change of the transport, or add %[2]s under transports, and list each topic under topics with transport: %[1]s, from: %[2]s; "+
			"if no event waits on %[2]s, deploy once with force: true in place of from; see docs/operations/change-broker.md", kind, former.Kind)
	}
	return fmt.Sprintf("if that broker was recreated or no event waits on it, start once with `topics: {%s}`; "+
		"otherwise connect to it again, and follow docs/operations/change-broker.md", strings.Join(forced, ", "))
}

// BrokerTable is a [PlanTable] that also stores the outbox's default broker.
type BrokerTable interface {
	PlanTable
	// Broker returns the stored broker, or the zero value.
	Broker(ctx context.Context) (Broker, error)
	// SetBroker stores the broker.
	SetBroker(ctx context.Context, b Broker) error
	// Published returns the topics that the outbox is known to have published.
	Published(ctx context.Context) ([]string, error)
}

// KeepBroker stores a relay's default broker. The caller must have locked the outbox's leases.
//
// After a change of broker, each published topic without a plan gets one that names the former broker, so
// only these topics wait. If no plan can express that, the relay gets a [ReplacedError] instead.
func KeepBroker(ctx context.Context, table BrokerTable, t broker.Transport) error {
	current := BrokerOf(t, "")
	if current.Kind == "" {
		return nil
	}
	former, err := table.Broker(ctx)
	if err != nil || former == current || former.Kind == current.Kind && current.ID == "" {
		return err
	}
	if current.Replaces(former) {
		if err := leaveTopics(ctx, table, t, former); err != nil {
			return err
		}
	}
	return table.SetBroker(ctx, current)
}

func leaveTopics(ctx context.Context, table BrokerTable, t broker.Transport, former Broker) error {
	plans, err := table.Plans(ctx)
	if err != nil {
		return err
	}
	topics, err := table.Published(ctx)
	if err != nil {
		return err
	}
	r, sameKind := t.Routes(), former.Kind == Kind(t, "")
	var name string
	var named bool
	if r != nil {
		name, named = nameOf(r, former)
	}
	// Plans refer to transports by name, and this name now stands for another broker.
	nameReused := sameKind && !named
	topics = slices.DeleteFunc(topics, func(topic string) bool {
		p := plans[topic]
		stayed := nameReused && p.Transport == t.NameFor("") && p.Change.To == ""
		return p.Transport != "" && !stayed || r != nil && r.Route(topic).Force
	})
	if len(topics) > 0 && (r == nil || nameReused) {
		return &ReplacedError{Topics: topics, former: former.NameBeside(BrokerOf(t, "")), remedy: ReplacedRemedy(former, t, topics...)}
	}
	for _, topic := range topics {
		if err := table.SetPlan(ctx, topic, Plan{Route: broker.Route{Transport: name}}); err != nil {
			return err
		}
	}
	return nil
}

// ReplacedError says that a relay must publish nothing, because these topics were on another broker.
type ReplacedError struct {
	Topics         []string
	former, remedy string
}

func (e *ReplacedError) Error() string {
	return fmt.Sprintf("the outbox has published %s to %s, and groups may not have finished there: %s", strings.Join(e.Topics, ", "), e.former, e.remedy)
}

// Leaves is for a group that has read its topic on the broker former, which t has replaced. It returns
// true if the group may leave that broker. Otherwise the group handles no message of t, and
// [Group.Waits] says why. Call Leaves before Subscribe.
func (g *Group) Leaves(ctx context.Context, t broker.Transport, former Broker) (bool, error) {
	var p *Progress
	var err error
	switch r := t.Routes(); {
	case r != nil && r.Route(g.Topic).Force:
		return true, nil
	case r != nil: // otherwise the follower would store that the group has begun on the new broker
		p, err = g.Inbox.Update(ctx, g.Subscription, func(p *Progress) {
			if p.Transport == "" {
				p.Transport, _ = nameOf(r, former)
			}
		})
	default:
		p, err = g.Inbox.Read(ctx, g.Subscription)
	}
	switch {
	case err == nil && p.From != "": // the group takes part in a change, whose steps are checked
		return true, nil
	case err != nil && !dialect.TroubleOf(err).HidesTable():
		return false, unreadable(err)
	}
	reason := fmt.Sprintf("the group has read the topic from %s, and may not have finished it there: %s",
		former.NameBeside(BrokerOf(t, g.Topic)), ReplacedRemedy(former, t, g.Topic))
	if g.replaced.Swap(&reason) == nil {
		g.Log.Warn("change of broker waits", "topic", g.Topic, "group", g.Group, "reason", reason)
	}
	return false, nil
}
