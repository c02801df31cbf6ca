package swap

import (
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/seambus/seambus/internal/broker"
)

// Plan says where the relays of an outbox publish a topic to.
type Plan struct {
	broker.Route
	// Change has brought the topic to its transport. It stays after the old one is dropped, for groups
	// that are behind.
	Change Change `json:"change,omitzero"`
	// Earlier are the latest changes before it. Their messages may still be on a broker.
	Earlier []Change `json:"earlier,omitempty"`
	// Interrupted is true if a relay without routes has had a lease since the plan was stored.
	Interrupted bool `json:"-"`

	refusal error // the configured route skips a step
}

// next returns the plan of a relay that is configured with want. used is true if the outbox is known
// to have published the topic.
func (p Plan) next(want broker.Route, used bool) Plan {
	begin := func(from, to string) Change {
		return Change{from, to, max(time.Now().UnixMicro(), p.Change.Began+1), used}
	}
	stay := Plan{Route: p.Route, Change: p.Change}
	if old := p.strayedTo(want); old != "" { // the gate of the finished change is open, so a new one is needed
		stay.Change = begin(old, p.Transport)
	}
	switch {
	case want.From == "" && want.Transport == p.Transport: // the last step, or no change
		return Plan{Route: broker.Route{Transport: p.Transport}, Change: p.Change}
	case want.Force, want.From == "" && want.Transport == p.From: // back, and the old transport has everything
		return Plan{Route: broker.Route{Transport: want.Transport}}
	case p.Interrupted && p.Uses(want.From): // the new transport has a gap, so the change begins again
	case p.Uses(want.Transport) && p.Uses(want.From):
		return stay
	case want.Transport == p.Transport && p.From == "":
		// A process with the configuration from before the last step. The old transport has a gap, and
		// groups that still read it would get later events before those in the gap.
		return stay
	case !p.Uses(want.From):
		stay.refusal = fmt.Errorf("the outbox has published the topic to %s, and groups may not have finished it there: %s",
			p.Route, remedy(p.Transport, want.Transport))
		return stay
	}
	return Plan{Route: want, Change: begin(want.From, want.Transport)}
}

// strayedTo returns the dropped transport to which a relay without routes may have published, or
// nothing. Such a relay does not say where it publishes to, so only a transport that want names counts.
func (p Plan) strayedTo(want broker.Route) string {
	switch {
	case !p.Interrupted || p.From != "":
		return ""
	case want.Transport == p.Transport:
		return want.From
	case want.Transport == p.Change.From:
		return want.Transport
	}
	return ""
}

// bypasses says why a group that reads only this transport may not get all that the outbox has
// published, or returns nil. The group's progress alone does not show it: that learns from messages,
// and the group does not read those of the other transport.
func (p Plan) bypasses(group *Progress, name string) error {
	switch {
	case p.Transport != "" && !p.Uses(name):
		from, to := name, p.Transport
		if group.From == to { // the outbox has not taken the group's change, or has taken it back
			from, to = to, from
		}
		return fmt.Errorf("an outbox has published the topic to %s: %s", p.Route, remedy(from, to))
	case p.Change.To == name && p.Change.Follows:
		return group.Misses(p.Change)
	}
	return nil
}

const maxEarlier = 20

// ReadPlans returns the stored plans of an outbox by topic.
type ReadPlans func(ctx context.Context) (map[string]Plan, error)

// PlanTable is where an outbox keeps its plans. Package outboxstore implements it.
type PlanTable interface {
	// Plans returns the stored plans by topic.
	Plans(ctx context.Context) (map[string]Plan, error)
	// SetPlan stores the plan of a topic.
	SetPlan(ctx context.Context, topic string, p Plan) error
	// Used reports whether the outbox is known to have published the topic. A pending row counts only
	// if pending is true: a relay that was killed may have published it.
	Used(ctx context.Context, topic string, pending bool) (bool, error)
}

// UpdatePlans stores the plans of a relay with this router, and returns them. The caller must have
// locked the outbox's leases.
func UpdatePlans(ctx context.Context, r *broker.Routes, table PlanTable) (map[string]Plan, error) {
	stored, err := table.Plans(ctx)
	if err != nil {
		return nil, err
	}
	plans := maps.Clone(stored)
	for topic := range r.Listed() {
		plans[topic] = stored[topic]
	}
	for topic, old := range plans {
		if plans[topic], err = updatePlan(ctx, r, table, topic, old); err != nil {
			return nil, err
		}
	}
	return plans, nil
}

func updatePlan(ctx context.Context, r *broker.Routes, table PlanTable, topic string, stored Plan) (Plan, error) {
	want, old := r.Route(topic), stored
	if stored.Transport == "" {
		if !r.Durable(want.Transport) { // the outbox keeps each event until the groups have handled it
			return Plan{Route: want}, nil
		}
		used, err := table.Used(ctx, topic, false)
		if err != nil {
			return Plan{}, err
		}
		old.Transport = origin(r, want, used)
	}
	p := old.next(want, false)
	if p.Route == stored.Route && p.Change == stored.Change {
		return p, nil
	}
	used, err := table.Used(ctx, topic, true)
	if err != nil {
		return Plan{}, err
	}
	p = old.next(want, used)
	if p.Earlier = old.Earlier; old.Change != p.Change && old.Change.To != "" {
		p.Earlier = append(p.Earlier[max(len(p.Earlier)-maxEarlier, 0):], old.Change)
	}
	return p, table.SetPlan(ctx, topic, p)
}

// origin returns where a topic was before anything was stored about it. If it was used, it had no
// route, and so the default transport.
func origin(r *broker.Routes, want broker.Route, used bool) string {
	if want.From == "" && used && r.Durable(r.Route("").Transport) {
		return r.Route("").Transport
	}
	return want.Names()[0]
}
