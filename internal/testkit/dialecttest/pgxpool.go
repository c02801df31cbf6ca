package dialecttest

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
)

// PgxPool returns a pool of pgx with at most size connections, closed at the end of the test.
func (d Database) PgxPool(tb testing.TB, size int32) *pgxpool.Pool {
	tb.Helper()
	settings, err := pgxpool.ParseConfig(d.DSN)
	check(tb, err)
	settings.MaxConns = size
	pool, err := pgxpool.NewWithConfig(context.Background(), settings)
	check(tb, err)
	tb.Cleanup(pool.Close)
	return pool
}
