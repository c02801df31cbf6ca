package pgxbus_test

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// The handler cannot read, but a callback can check the result of its statement. The example needs PostgreSQL,
// so it has no output.
func ExampleWrites() { //nolint:testableexamples // it needs PostgreSQL
	var b *bus.Bus         // with an inbox on PostgreSQL
	var box *outbox.Outbox // in the same database

	bus.Subscribe(b, orders, "billing", pgxbus.Writes(func(ctx context.Context, e placed, q *pgx.Batch) error {
		q.Queue(`UPDATE orders SET billed = true WHERE id = $1`, e.N).Exec(func(tag pgconn.CommandTag) error {
			if tag.RowsAffected() == 0 {
				return errors.New("the order does not exist yet") // only this event is tried again
			}
			return nil
		})
		return box.Record(ctx, pgxoutbox.Batch(q), invoices, billed(e))
	}))
}
