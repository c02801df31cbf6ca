package swap

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"time"

	"github.com/seambus/seambus/internal/dialect"
)

// Plan says where the relays of an outbox publish a topic to.
type Plan struct {
	Route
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
func (p Plan) next(want Route, used bool) Plan {
	stay := Plan{Route: p.Route, Change: p.Change}
	switch {
	case want.From == "" && want.Transport == p.Transport: // the last step, or no change
		return Plan{Route: Route{Transport: p.Transport}, Change: p.Change}
	case want.Force, want.From == "" && want.Transport == p.From: // back, and the old transport has everything
		return Plan{Route: Route{Transport: want.Transport}}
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
	return Plan{Route: want, Change: Change{want.From, want.Transport, max(time.Now().UnixMicro(), p.Change.Began+1), used}}
}

const maxEarlier = 20

// window is how many rows are searched for a topic. No index has the topics.
const window = 100_000

// Outbox reads and writes the plans of an outbox.
type Outbox struct {
	SQL *dialect.Runner
	In  dialect.Querier
}

// Plans returns the stored plans by topic.
func (o Outbox) Plans(ctx context.Context) (map[string]Plan, error) {
	plans := make(map[string]Plan)
	err := o.SQL.Rows(ctx, o.In, func(rows *sql.Rows) error {
		var topic, text string
		var since int64
		if err := rows.Scan(&topic, &text, &since); err != nil {
			return err
		}
		p := Plan{Interrupted: since != 0}
		err := json.Unmarshal([]byte(text), &p)
		plans[topic] = p
		return err
	}, `SELECT topic, plan, (SELECT coalesce(max(token), 0) FROM seambus_outbox_leases) - token FROM seambus_outbox_routes`)
	return plans, err
}

// Has reports whether any row has an event of the topic. It may read the whole table.
func (o Outbox) Has(ctx context.Context, topic string) (bool, error) {
	found, err := dialect.Collect(ctx, o.SQL, o.In, dialect.Column[int], `SELECT 1 FROM seambus_outbox WHERE topic = $1 LIMIT 1`, topic)
	return len(found) > 0, err
}

// used reports whether the latest rows have an event of the topic. A pending row counts only if
// pending is true: a relay that was killed may have published it.
func (o Outbox) used(ctx context.Context, topic string, pending bool) (bool, error) {
	var all, published int64
	err := o.SQL.Row(ctx, o.In, `SELECT count(*), count(CASE WHEN state = 3 THEN 1 END)
FROM (SELECT topic, state FROM seambus_outbox ORDER BY seq DESC LIMIT $2) latest WHERE topic = $1`, topic, window).Scan(&all, &published)
	return published > 0 || pending && all > 0, err
}

// Update stores the plans of a relay with this router, and returns them. The transaction must have
// locked the leases. Update calls claim, which gives the relay its leases. So no relay publishes by
// a plan before all others can see it.
func (o Outbox) Update(ctx context.Context, r *Router, claim func() error) (map[string]Plan, error) {
	stored, err := o.Plans(ctx)
	if err != nil {
		return nil, err
	}
	plans := maps.Clone(stored)
	for topic := range r.routes {
		plans[topic] = stored[topic]
	}
	for topic, old := range plans {
		if plans[topic], err = o.update(ctx, r, topic, old); err != nil {
			return nil, err
		}
	}
	if err := claim(); err != nil {
		return nil, err
	}
	const highest = `(SELECT max(token) FROM seambus_outbox_leases)`
	_, err = o.SQL.Exec(ctx, o.In, `UPDATE seambus_outbox_routes SET token = `+highest+` WHERE token <> `+highest+` {all}`)
	return plans, err
}

func (o Outbox) update(ctx context.Context, r *Router, topic string, stored Plan) (Plan, error) {
	want, old := r.Route(topic), stored
	if stored.Transport == "" {
		if !r.durable(want.Transport) { // the outbox keeps each event until the groups have handled it
			return Plan{Route: want}, nil
		}
		used, err := o.used(ctx, topic, false)
		if err != nil {
			return Plan{}, err
		}
		old.Transport = r.origin(want, used)
	}
	p := old.next(want, false)
	if p.Route == stored.Route && p.Change == stored.Change {
		return p, nil
	}
	used, err := o.used(ctx, topic, true)
	if err != nil {
		return Plan{}, err
	}
	p = old.next(want, used)
	if p.Earlier = old.Earlier; old.Change != p.Change && old.Change.To != "" {
		p.Earlier = append(p.Earlier[max(len(p.Earlier)-maxEarlier, 0):], old.Change)
	}
	text, err := json.Marshal(p)
	if err == nil {
		_, err = o.SQL.Exec(ctx, o.In, `INSERT INTO seambus_outbox_routes (topic, token, plan) VALUES ($1, 0, $2)
ON CONFLICT (topic) DO UPDATE SET plan = excluded.plan`, topic, string(text))
	}
	return p, err
}

// origin returns where a topic was before anything was stored about it. If it was used, it had no
// route, and so the default transport.
func (r *Router) origin(want Route, used bool) string {
	if want.From == "" && used && r.durable(r.fallback) {
		return r.fallback
	}
	return want.Names()[0]
}
