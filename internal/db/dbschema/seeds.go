package dbschema

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// ranges is the number of leases.
const ranges = 16

// The migrations insert one lease per range, and the rows that relays and operators lock. A
// TRUNCATE of all tables or a partial restore deletes these rows. Without leases a relay reads
// nothing.
const (
	seedsPresent = `SELECT (SELECT count(*) FROM seambus_outbox_leases) + (SELECT count(*) FROM seambus_outbox_locks)`
	seedLocks    = `INSERT INTO seambus_outbox_locks (name) VALUES %s ON CONFLICT (name) DO NOTHING`
	seedLeases   = `INSERT INTO seambus_outbox_leases (range_id, token) VALUES %s ON CONFLICT (range_id) DO NOTHING`
)

var errSeeds = errors.New("rows that the migrations insert are missing in seambus_outbox_leases or seambus_outbox_locks")

// Seeded returns an error that wraps [ErrSchema] if rows are missing that the migrations of a set
// insert. It changes nothing. If the user may not read the tables, Seeded returns nil, because such
// a process does not need the rows.
func (d Schema) Seeded(ctx context.Context, db *sql.DB, set, prefix string) error {
	if set != dialect.SetOutbox {
		return nil
	}
	var present int
	err := dbpool.NewRunner(db, d.Dialect, prefix).Row(ctx, db, seedsPresent).Scan(&present)
	switch {
	case dialect.TroubleOf(err) == dialect.Denied:
		return nil
	case err != nil:
		return fmt.Errorf("rows of %q: %w", set, err)
	case present < ranges+len(d.lockNames()):
		return fmt.Errorf("%w: %w", errSeeds, ErrSchema)
	}
	return nil
}

// lockNames returns the keys of seambus_outbox_locks as SQL texts.
func (d Schema) lockNames() []string {
	if d.Name() == dialect.SQLite { // SQLite has one writer at a time, so a sweep needs no lock
		return []string{"('operator')"}
	}
	return []string{"('operator')", "('sweep')"}
}

// repairSeeds inserts the rows that [Schema.Seeded] reports.
func (d Schema) repairSeeds(ctx context.Context, db *sql.DB, set, prefix string) error {
	err := d.Seeded(ctx, db, set, prefix)
	if errors.Is(err, errSeeds) {
		return d.Seed(ctx, db, prefix)
	}
	return err
}

// Seed inserts the missing rows. The first token of a new lease is the current time in
// microseconds. So a relay that had the range before the row was deleted gets a different token.
// Only then does it read all rows again.
func (d Schema) Seed(ctx context.Context, x dialect.Execer, prefix string) error {
	for _, text := range d.seeds(strconv.FormatInt(time.Now().UnixMicro(), 10)) {
		if _, err := dbpool.NewRunner(nil, d.Dialect, prefix).Exec(ctx, x, text); err != nil {
			return fmt.Errorf("%w: %w: %w", errSeeds, ErrSchema, err)
		}
	}
	return nil
}

// seeds returns the statements that insert the missing rows. token is an expression of SQL.
func (d Schema) seeds(token string) []string {
	leases := make([]string, ranges)
	for i := range leases {
		leases[i] = fmt.Sprintf("(%d, %s)", i, token)
	}
	return []string{fmt.Sprintf(seedLeases, strings.Join(leases, ", ")), fmt.Sprintf(seedLocks, strings.Join(d.lockNames(), ", "))}
}
