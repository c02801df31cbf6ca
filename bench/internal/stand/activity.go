package stand

import (
	"context"
	"errors"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Activity is what PostgreSQL has counted in a database.
type Activity struct {
	Blocks       float64 // read from the disk or from a cache
	Transactions float64
	Connections  float64 // that are open now
}

// Activity returns the counts of a database from [NewOwnDatabase]. It asks from another database, so
// the question is not counted.
func (d *Database) Activity(ctx context.Context) (a Activity, err error) {
	db, err := server(frame.Postgres)
	if err != nil {
		return a, err
	}
	err = db.QueryRowContext(ctx, `SELECT blks_hit + blks_read, xact_commit + xact_rollback,
  (SELECT count(*) FROM pg_stat_activity WHERE datname = $1 AND backend_type = 'client backend')
FROM pg_stat_database WHERE datname = $1`, d.Schema).Scan(&a.Blocks, &a.Transactions, &a.Connections)
	return a, errors.Join(err, db.Close())
}

// Since returns what was counted after before.
func (a Activity) Since(before Activity) Activity {
	a.Blocks -= before.Blocks
	a.Transactions -= before.Transactions
	return a
}
