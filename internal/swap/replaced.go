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
// of their broker, also without a router. If they find another kind there, they wait until the topic's route
// has From or Force. Two brokers of one kind look like one broker with a new address.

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

// nameOf returns the name of a transport of this kind. If the router has none, it returns the kind.
func nameOf(r *broker.Routes, kind string) string {
	for _, name := range slices.Concat([]string{kind}, r.Names()) {
		if t := r.Part(name); t.Exists() && Kind(t, "") == kind {
			return name
		}
	}
	return kind
}

// ReplacedRemedy says what to do after a broker of the kind former was replaced.
func ReplacedRemedy(former, kind string) string {
	return fmt.Sprintf("undo the change of the transport, or add %[2]s under transports, and list each topic under topics with transport: %[1]s, from: %[2]s; "+
		"if no event waits on %[2]s, deploy once with force: true in place of from; see docs/operations/change-broker.md", kind, former)
}

// BrokerTable is a [PlanTable] that also keeps the kind of the outbox's default broker.
type BrokerTable interface {
	PlanTable
	// Broker returns the stored kind, or "".
	Broker(ctx context.Context) (string, error)
	// SetBroker stores the kind.
	SetBroker(ctx context.Context, kind string) error
	// Published returns the topics that the outbox is known to have published.
	Published(ctx context.Context) ([]string, error)
}

// KeepBroker stores the kind of a relay's default broker. The caller must have locked the outbox's leases.
//
// After a change of the kind, each published topic without a plan gets one that names the former broker, so
// only these topics wait. A relay without a router follows no plans, and gets a [ReplacedError] instead.
func KeepBroker(ctx context.Context, table BrokerTable, t broker.Transport) error {
	kind := Kind(t, "")
	if kind == "" {
		return nil
	}
	former, err := table.Broker(ctx)
	if err != nil || former == kind {
		return err
	}
	if former != "" {
		if err := leaveTopics(ctx, table, t, former); err != nil {
			return err
		}
	}
	return table.SetBroker(ctx, kind)
}

func leaveTopics(ctx context.Context, table BrokerTable, t broker.Transport, former string) error {
	plans, err := table.Plans(ctx)
	if err != nil {
		return err
	}
	topics, err := table.Published(ctx)
	if err != nil {
		return err
	}
	topics = slices.DeleteFunc(topics, func(topic string) bool { return plans[topic].Transport != "" })
	r := t.Routes()
	if r == nil && len(topics) > 0 {
		return &ReplacedError{Topics: topics, Former: former, Kind: Kind(t, "")}
	}
	for _, topic := range topics {
		if err := table.SetPlan(ctx, topic, Plan{Route: broker.Route{Transport: nameOf(r, former)}}); err != nil {
			return err
		}
	}
	return nil
}

// ReplacedError says that a relay must publish nothing, because these topics were on a broker of another kind.
type ReplacedError struct {
	Topics       []string
	Former, Kind string
}

func (e *ReplacedError) Error() string {
	return fmt.Sprintf("the outbox has published %s to %s, and groups may not have finished there: %s",
		strings.Join(e.Topics, ", "), e.Former, ReplacedRemedy(e.Former, e.Kind))
}

// Leaves is for a group that has read its topic on a broker of the kind former, and now has t with another
// kind. It returns true if the group may leave that broker. Otherwise the group handles no message of t, and
// [Group.Waits] says why. Call Leaves before Subscribe.
func (g *Group) Leaves(ctx context.Context, t broker.Transport, former string) (bool, error) {
	var p *Progress
	var err error
	switch r := t.Routes(); {
	case r != nil && r.Route(g.Topic).Force:
		return true, nil
	case r != nil: // otherwise the follower would store that the group has begun on the new broker
		p, err = g.Inbox.Update(ctx, g.Subscription, func(p *Progress) {
			if p.Transport == "" {
				p.Transport = nameOf(r, former)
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
	reason := fmt.Sprintf("the group has read the topic from %s, and may not have finished it there: %s", former, ReplacedRemedy(former, Kind(t, g.Topic)))
	if g.replaced.Swap(&reason) == nil {
		g.Log.Warn("change of broker waits", "topic", g.Topic, "group", g.Group, "reason", reason)
	}
	return false, nil
}
