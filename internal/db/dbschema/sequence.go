package dbschema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// numbered contains the tables of each set whose rows get numbers from the database.
var numbered = map[string][]string{
	dialect.SetInbox: {"seambus_inbox", "seambus_parked", "seambus_audit"}, dialect.SetOutbox: {"seambus_outbox", "seambus_outbox_scheduled", "seambus_outbox_audit"},
}

// PostgreSQL stores a table's next number in a sequence. After a restore or a copy of the rows, the
// sequence may still have an old number. If the user has no right to read the sequence, the query
// finds nothing, because an insert does not need this right.
const (
	sequenceBehind = ` FROM (SELECT max(seq) AS last, CAST(pg_get_serial_sequence('{table}', 'seq') AS regclass) AS numbers FROM {table}) AS t
WHERE last > CASE WHEN has_sequence_privilege(numbers, 'SELECT') THEN coalesce(pg_sequence_last_value(numbers), 0) ELSE last END`
	sequenceIsBehind = `SELECT count(*), count(*) FILTER (WHERE has_sequence_privilege(numbers, 'UPDATE'))` + sequenceBehind
	sequenceRepair   = `SELECT setval(numbers, last)` + sequenceBehind
)

// RepairSequences makes sure that new rows of each table get numbers that are free.
func (d Schema) RepairSequences(ctx context.Context, db *sql.DB, set, prefix string) error {
	return d.EachSequenceBehind(ctx, db, set, prefix, func(table string) error {
		if err := d.repairSequence(ctx, db, prefix, table); err != nil {
			return fmt.Errorf("the sequence for new rows in %s is behind the existing rows: %w: %w", table, ErrSchema, err)
		}
		return nil
	})
}

// EachSequenceBehind calls fn for each table whose next numbers may be taken, the most important one first.
// It ignores tables that the user may not read: a service needs no right to the audit, and a process that only
// records needs only the right to insert.
func (d Schema) EachSequenceBehind(ctx context.Context, db *sql.DB, set, prefix string, fn func(table string) error) error {
	if d.Name() != dialect.Postgres {
		return nil // the other databases derive the next number from the rows
	}
	for _, table := range numbered[set] {
		var behind, mayRepair bool
		err := dbpool.NewRunner(db, d.Dialect, prefix).Row(ctx, db, strings.ReplaceAll(sequenceIsBehind, "{table}", table)).Scan(&behind, &mayRepair)
		switch table = dialect.Prefixed(table, prefix); {
		case dialect.TroubleOf(err).HidesTable(): // a later migration creates the table
		case err != nil:
			return fmt.Errorf("read the sequence numbers of the rows in %s: %w", table, err)
		case behind && !mayRepair:
			return fmt.Errorf("the sequence for new rows in %s is behind the existing rows, and the user may not update it: %w: %s", table, ErrSchema, grantRights)
		case behind:
			if err := fn(table); err != nil {
				return err
			}
		}
	}
	return nil
}

// repairSequence runs in one process at a time. Otherwise a second process could set the sequence
// back to a lower number.
func (d Schema) repairSequence(ctx context.Context, db *sql.DB, prefix, table string) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	err = d.locked(ctx, conn, prefix, func() error {
		_, err := conn.ExecContext(ctx, strings.ReplaceAll(sequenceRepair, "{table}", table))
		return err
	})
	return errors.Join(err, conn.Close())
}
