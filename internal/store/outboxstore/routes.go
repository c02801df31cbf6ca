package outboxstore

import (
	"context"
	"database/sql"
	"encoding/json"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/swap"
)

// Routes reads and writes the plans for changes of broker; package swap decides what they are.
// Routes does not check the version of the tables.
type Routes struct {
	SQL *dbpool.Runner
	In  dialect.Querier
}

// window is how many rows are searched for a topic. A relay notices a skipped
// step of a change of broker only for the topics of the latest rows.
const window = 100_000

// Plans returns the stored plans by topic.
func (r Routes) Plans(ctx context.Context) (map[string]swap.Plan, error) {
	plans := make(map[string]swap.Plan)
	err := r.SQL.Rows(ctx, r.In, func(rows *sql.Rows) error {
		var topic, text string
		var since int64
		if err := rows.Scan(&topic, &text, &since); err != nil {
			return err
		}
		p := swap.Plan{Interrupted: since != 0}
		err := json.Unmarshal([]byte(text), &p)
		plans[topic] = p
		return err
	}, `SELECT topic, plan, (SELECT coalesce(max(token), 0) FROM seambus_outbox_leases) - token FROM seambus_outbox_routes WHERE topic <> ''`)
	return plans, err
}

// Plans is [Routes.Plans] outside a transaction.
func (s *Leases) Plans(ctx context.Context) (map[string]swap.Plan, error) {
	return Routes{SQL: s.bounded, In: s.db}.Plans(ctx)
}

// HasPublished reports whether the latest rows contain a published event of the topic.
func (s *Leases) HasPublished(ctx context.Context, topic string) (bool, error) {
	return Routes{SQL: s.bounded, In: s.db}.Used(ctx, topic, false)
}

// Has reports whether any row has an event of the topic.
func (r Routes) Has(ctx context.Context, topic string) (bool, error) {
	found, err := dbpool.Collect(ctx, r.SQL, r.In, dbpool.Column[int], inAllParts(`1`, ` AND topic = $1`, ``)+` LIMIT 1`, topic)
	return len(found) > 0, err
}

// Used reports whether the latest rows have an event of the topic. A pending row counts only if
// pending is true: a relay that was killed may have published it.
func (r Routes) Used(ctx context.Context, topic string, pending bool) (bool, error) {
	var all, published int64
	err := r.SQL.Row(ctx, r.In, `SELECT count(*), count(CASE WHEN state = 3 THEN 1 END)
FROM (SELECT topic, state FROM seambus_outbox ORDER BY seq DESC LIMIT $2) latest WHERE topic = $1`, topic, window).Scan(&all, &published)
	return published > 0 || pending && all > 0, err
}

// SetPlan stores the plan of a topic.
func (r Routes) SetPlan(ctx context.Context, topic string, p swap.Plan) error {
	return r.set(ctx, topic, p)
}

func (r Routes) set(ctx context.Context, topic string, value any) error {
	text, err := json.Marshal(value)
	if err == nil {
		_, err = r.SQL.Exec(ctx, r.In, `INSERT INTO seambus_outbox_routes (topic, token, plan) VALUES ($1, 0, $2)
ON CONFLICT (topic) DO UPDATE SET plan = excluded.plan`, topic, string(text))
	}
	return err
}

// Broker returns the broker of all topics without a plan. It is stored in the row of the empty topic.
func (r Routes) Broker(ctx context.Context) (swap.Broker, error) {
	var stored swap.Broker
	err := r.SQL.Rows(ctx, r.In, func(rows *sql.Rows) error {
		var text []byte
		if err := rows.Scan(&text); err != nil {
			return err
		}
		return json.Unmarshal(text, &stored)
	}, `SELECT plan FROM seambus_outbox_routes WHERE topic = ''`)
	return stored, err
}

// SetBroker stores the result of Broker.
func (r Routes) SetBroker(ctx context.Context, b swap.Broker) error {
	return r.set(ctx, "", b)
}

// Published returns the topics of the published rows among the latest ones.
func (r Routes) Published(ctx context.Context) ([]string, error) {
	return dbpool.Collect(ctx, r.SQL, r.In, dbpool.Column[string],
		`SELECT DISTINCT topic FROM (SELECT topic, state FROM seambus_outbox ORDER BY seq DESC LIMIT $1) latest WHERE state = 3 ORDER BY topic`, window)
}

// update stores the plans of a relay with this router, and returns them. The transaction must have
// locked the leases. update calls claim, which gives the relay its leases. So no relay publishes by
// a plan before all others can see it.
func (r Routes) update(ctx context.Context, router *broker.Routes, claim func() error) (map[string]swap.Plan, error) {
	plans, err := swap.UpdatePlans(ctx, router, r)
	if err != nil {
		return nil, err
	}
	if err := claim(); err != nil {
		return nil, err
	}
	const highest = `(SELECT max(token) FROM seambus_outbox_leases)`
	_, err = r.SQL.Exec(ctx, r.In, `UPDATE seambus_outbox_routes SET token = `+highest+` WHERE token <> `+highest+` {all}`)
	return plans, err
}
