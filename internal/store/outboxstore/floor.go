package outboxstore

import (
	"context"

	"github.com/seambus/seambus/internal/db/dialect"
)

// These statements are for PostgreSQL only. They let a relay prove that no row up to some number is
// pending, and notice when this proof no longer holds.

// Epoch changes when a row may become pending whose number is not new.
type Epoch struct {
	// Numbers changes when numbers may be given again: after a failover, and when the table is
	// truncated or created again.
	Numbers string
	// Operator changes with each action of an operator, in every release. A replay does not raise
	// the count in the operators' row, but it writes a new version of this row.
	Operator string
}

const epoch = `concat(` + dialect.ServerID + `, ' ', pg_relation_filenode('seambus_outbox')),
  concat((SELECT xmin FROM seambus_outbox_locks WHERE name = 'operator'))`

// TopAbove returns the highest sequence number, or floor if no row is above it.
func (s *Store) TopAbove(ctx context.Context, floor int64) (top int64, e Epoch, err error) {
	err = s.row(ctx, `SELECT coalesce((SELECT max(seq) FROM seambus_outbox WHERE seq > $1), $1), `+epoch,
		[]any{floor}, &top, &e.Numbers, &e.Operator)
	return top, e, err
}

// BeingWritten reports whether an open or prepared transaction has written to the outbox. An INSERT
// takes this lock before it takes a number, and keeps it until its rows are visible.
func (s *Store) BeingWritten(ctx context.Context) (open bool, err error) {
	err = s.row(ctx, `SELECT EXISTS (SELECT 1 FROM pg_locks WHERE relation = CAST('seambus_outbox' AS regclass) AND mode = 'RowExclusiveLock'
  AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))`, nil, &open)
	return open, err
}
