package main

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// queueInsert takes the time from the server, because the bus may send a statement long after it was queued.
func queueInsert(q *pgx.Batch, table, owner string, e order) {
	q.Queue(`INSERT INTO `+table+` (owner, id, micros) VALUES ($1, $2, extract(epoch FROM clock_timestamp()) * 1e6)`, owner, e.name())
}

func sendBatch(ctx context.Context, stack *config.Stack, a, b changed) error {
	box, q := stack.Outbox("default"), new(pgx.Batch)
	queueInsert(q, "writes", a.Key, a)
	queueInsert(q, "writes", b.Key, b)
	if err := box.Record(ctx, pgxoutbox.Batch(q), orders, a, b); err != nil {
		return err
	}
	return pgxoutbox.Send(ctx, box, pgxdb.Pool(stack.DB("main")), q)
}

func handleWrites[E order](b *bus.Bus) {
	bus.Subscribe(b, orders, writesGroup, pgxbus.Writes(func(_ context.Context, e E, q *pgx.Batch) error {
		queueInsert(q, "effects", writesGroup, e)
		return nil
	}))
}
