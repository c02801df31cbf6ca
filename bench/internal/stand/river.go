package stand

import (
	"context"
	"errors"
	"log/slog"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/seambus/seambus/bench/internal/frame"
)

// RiverPool creates River's tables in d and returns a pool with that many connections.
func RiverPool(ctx context.Context, d *Database, connections int32) (*pgxpool.Pool, error) {
	if d.Service != frame.Postgres {
		return nil, errors.New("the peer River runs only on PostgreSQL")
	}
	pool, err := d.PgxPool(ctx, connections)
	if err != nil {
		return nil, err
	}
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: silent})
	if err == nil {
		_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

var silent = slog.New(slog.DiscardHandler)
