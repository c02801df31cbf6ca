package config

import (
	"cmp"
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/outboxhistory"
	"github.com/seambus/seambus/internal/store/outboxstore"
)

// databaseUser calls fn with the named database, unless that does not exist yet.
type databaseUser func(ctx context.Context, name string, fn func(dialect.Dialect, *sql.DB) error) error

// withHistory lets a transport ask whether an outbox has published a topic, before the outboxes are open.
func (c *Config) withHistory(ctx context.Context, use databaseUser) context.Context {
	return outboxhistory.With(ctx, func(ctx context.Context, topic string) (found bool, _ error) {
		for _, box := range c.Outboxes {
			err := use(ctx, c.database(box.Database), func(d dialect.Dialect, db *sql.DB) (err error) {
				run := dbpool.NewRunner(db, d, cmp.Or(box.Prefix, dialect.DefaultPrefix)).Within(dbpool.Patience)
				found, err = outboxstore.Routes{SQL: run, In: db}.Used(ctx, topic, false)
				return err
			})
			if found || err != nil && !dialect.TroubleOf(err).HidesTable() {
				return found, err
			}
		}
		return false, nil
	})
}

// withDatabase is a [databaseUser].
func (s *Stack) withDatabase(_ context.Context, name string, fn func(dialect.Dialect, *sql.DB) error) error {
	db := s.databases[name]
	if db == nil {
		return nil
	}
	d, err := dialect.For(db)
	if err != nil {
		return err
	}
	return fn(d, db)
}
