// Package pgxdb opens a configuration's PostgreSQL databases as pgx pools, so that your service and
// Seambus share one pool per database:
//
//	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(kafka.Driver), pgxdb.WithPools())
//	pool := pgxdb.Pool(app.DB("main"))
//
// Record events with pgxoutbox.InTx and pgxoutbox.Tx. In a handler, use pgxinbox.Tx.
package pgxdb

import (
	"context"
	"database/sql"
	"reflect"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// WithPools opens each PostgreSQL database in the config file as a pgxpool.Pool; see [Pool]. The
// settings max_open, max_lifetime and auth apply to that pool, and new connections pick up rotated
// credentials. max_idle has no effect. The URL may contain pgxpool parameters, but max_open and
// max_lifetime take precedence. The stack closes the pools.
//
// The adjust functions can change each pool's configuration before it opens, for example to set a
// tracer. With a tracer, BEGIN and recorded events need their own round trips, so that they appear
// in the traces. The user, password and TLS settings always come from the config file.
func WithPools(adjust ...func(*pgxpool.Config)) config.Option {
	return opener{Option: config.WithDrivers(), adjust: adjust}
}

// Pool returns the pool behind a database that [WithPools] has opened. It returns nil for other
// databases, and after the stack has closed. Do not close the pool.
func Pool(db *sql.DB) *pgxpool.Pool { return dbpool.Of(db).Settings().Pgx }

// opener is an option that package config recognises as a pool.Opener. The embedded option
// changes nothing.
type opener struct {
	config.Option

	adjust []func(*pgxpool.Config)
}

func (o opener) OpenPool(source string, current func(context.Context) (string, error)) (*sql.DB, func(), error) {
	settings, err := pgxpool.ParseConfig(source)
	if err != nil {
		return nil, nil, err
	}
	if settings.HealthCheckPeriod <= 0 { // pgxpool would panic
		settings.HealthCheckPeriod = dbpool.IdleConnTime / 2
	}
	parsed := settings.ConnConfig.Copy()
	for _, adjust := range o.adjust {
		if adjust != nil {
			adjust(settings)
		}
	}
	settings.BeforeConnect = parseAgain(current, parsed, settings.BeforeConnect)
	p, err := pgxpool.NewWithConfig(context.Background(), settings)
	if err != nil {
		return nil, nil, err
	}
	db := sql.OpenDB(stdlib.GetPoolConnector(p))
	db.SetMaxIdleConns(0) // idle connections belong to the pool
	outside := []stdlib.OptionOpenDB{stdlib.OptionBeforeConnect(settings.BeforeConnect)}
	if settings.AfterConnect != nil {
		outside = append(outside, stdlib.OptionAfterConnect(settings.AfterConnect))
	}
	dbpool.Of(db).Describe(dbpool.Settings{Pgx: p, Connector: stdlib.GetConnector(*settings.ConnConfig, outside...), Lifetime: settings.MaxConnLifetime})
	return db, func() {
		dbpool.Of(db).Describe(dbpool.Settings{})
		release(p)
	}, nil
}

type beforeConnect = func(context.Context, *pgx.ConnConfig) error

// parseAgain gives each new connection a configuration that is parsed from the current credentials
// and certificate files, and then calls next. It replaces the configuration as a whole, because pgx
// ties its TLS settings to private fields.
func parseAgain(current func(context.Context) (string, error), parsed *pgx.ConnConfig, next beforeConnect) beforeConnect {
	return func(ctx context.Context, c *pgx.ConnConfig) error {
		source, err := current(ctx)
		if err != nil {
			return err
		}
		fresh, err := pgx.ParseConfig(source)
		if err != nil {
			return err
		}
		repeatChanges(parsed, c, fresh)
		*c = *fresh
		if next != nil {
			if err := next(ctx, c); err != nil {
				return err
			}
		}
		return pgxpipe.Enable(ctx, c)
	}
}

// repeatChanges sets those exported fields of fresh that the program has adjusted. A function always
// counts as adjusted. The program's adjust functions do not run again, because they may have other
// effects, such as registering a metric.
func repeatChanges(parsed, adjusted, fresh *pgx.ConnConfig) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[pgx.ConnConfig]()) {
		if !f.IsExported() || f.Anonymous || slices.Contains([]string{"User", "Password", "TLSConfig", "Fallbacks"}, f.Name) {
			continue
		}
		of := func(c *pgx.ConnConfig) reflect.Value { return reflect.ValueOf(c).Elem().FieldByIndex(f.Index) }
		if !reflect.DeepEqual(of(parsed).Interface(), of(adjusted).Interface()) {
			of(fresh).Set(of(adjusted))
		}
	}
}

// releasePatience is how long a stop waits for connections that are still in use.
const releasePatience = time.Second

// release closes p. Pool.Close waits for each connection that is in use, so a handler that hangs
// would keep the program from ending. Such a connection closes when it is given back.
func release(p *pgxpool.Pool) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		p.Close()
	}()
	select {
	case <-closed:
	case <-time.After(releasePatience):
	}
}
