package stand

import (
	"context"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Activity is what PostgreSQL has counted in a database.
type Activity struct {
	Blocks       float64 // read from the disk or from a cache
	Transactions float64
	Deleted      float64 // rows

	Connections, MostConnections float64 // the mean and the highest number
}

// Watch returns what happens during the given time in a database from [NewOwnDatabase]. It asks from
// another database, so its questions are not counted.
func (d *Database) Watch(ctx context.Context, length time.Duration) (a Activity, err error) {
	db, err := server(frame.Postgres)
	if err != nil {
		return a, err
	}
	defer func() { _ = db.Close() }()
	look := func() (now Activity, err error) {
		err = db.QueryRowContext(ctx, `SELECT blks_hit + blks_read, xact_commit + xact_rollback, tup_deleted,
  (SELECT count(*) FROM pg_stat_activity WHERE datname = $1 AND backend_type = 'client backend')
FROM pg_stat_database WHERE datname = $1`, d.Schema).Scan(&now.Blocks, &now.Transactions, &now.Deleted, &now.Connections)
		return now, err
	}
	const looks = 30
	first, err := look()
	began := time.Now()
	for i := 1; i <= looks && err == nil; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * length / looks)))
		var now Activity
		now, err = look()
		a.Blocks, a.Transactions, a.Deleted = now.Blocks-first.Blocks, now.Transactions-first.Transactions, now.Deleted-first.Deleted
		a.Connections += now.Connections
		a.MostConnections = max(a.MostConnections, now.Connections)
	}
	a.Connections /= looks
	return a, err
}
