package outboxstore

import (
	"context"
	"database/sql"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
)

// database is what all parts of a [Store] share.
type database struct {
	*dbpool.Runner // without deadlines: for callers' transactions and operators' lists

	bounded *dbpool.Runner // with the patience of Open
	leasing *dbpool.Pool   // for transactions that lock leases; see LimitLeaseLocks
	db      *sql.DB
	prefix  string
}

// row runs a query for one row.
func (s *database) row(ctx context.Context, text string, args []any, into ...any) error {
	return s.bounded.Row(ctx, s.db, text, args...).Scan(into...)
}

// collect returns the result of scan for each row of a query.
func collect[T any](ctx context.Context, s *database, scan func(*sql.Rows) (T, error), text string, args ...any) ([]T, error) {
	return dbpool.Collect(ctx, s.bounded, s.db, scan, text, args...)
}

// tx runs fn in a short transaction.
func (s *database) tx(ctx context.Context, fn func(ctx context.Context, tx dialect.Querier) error) error {
	return s.bounded.Pool.Short(ctx, fn)
}

// deleteText returns a statement that deletes the rows whose numbers are in the parameter list. Other
// conditions may follow. For a DELETE, MySQL may read all rows of a small table, and would wait for
// those that other transactions have locked. So the statement joins the table with the numbers.
// MariaDB refuses that if sql_safe_updates is on.
func (s *database) deleteText(table, list string) string {
	if s.Name() != dialect.MySQL {
		return `DELETE FROM ` + table + ` WHERE seq {in ` + list + `} {noscan seq}`
	}
	return `/*M! SET STATEMENT sql_safe_updates = 0 FOR */ DELETE t FROM {list ` + list + `}
STRAIGHT_JOIN ` + table + ` t {index PRIMARY} WHERE t.seq = wanted.n`
}

// Tables returns the database of the outbox, and the prefix of its tables.
func (s *database) Tables() (db *sql.DB, prefix string) { return s.db, s.prefix }

// Probe returns a probe for outages of the database.
func (s *database) Probe(log func() *slog.Logger) *dbpool.Probe {
	return dbpool.NewProbe(s.db, s.Dialect, log, s.Work(`INSERT INTO seambus_outbox (topic) SELECT '' FROM (SELECT 1 AS one) AS x WHERE 1 = 0`))
}

// RepairSequences is [dbschema.Schema.RepairSequences] for the outbox.
func (s *database) RepairSequences(ctx context.Context) error {
	return dbschema.Of(s.Dialect).RepairSequences(ctx, s.db, dialect.SetOutbox, s.prefix)
}

// leastIdle is how long a transaction that locks leases may be idle, however short they are. A busy
// machine may pause a process for seconds.
const leastIdle = 5 * time.Second

// LimitLeaseLocks makes the server free the leases that a silent connection has locked, after half of ttl.
// Each renewal waits for these locks, and begins when two thirds of ttl are left. Call LimitLeaseLocks
// before the store is shared.
func (s *database) LimitLeaseLocks(ttl time.Duration) {
	s.leasing = s.bounded.Pool.IdleAtMost(max(ttl/2, leastIdle))
}
