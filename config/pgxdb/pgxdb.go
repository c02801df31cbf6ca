// Package pgxdb opens the PostgreSQL databases of a configuration as pools of pgx. The service and
// Seambus then share one pool for each database:
//
//	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(kafka.Driver), pgxdb.WithPools())
//	pool := pgxdb.Pool(app.DB("main"))
//
// Record events with pgxoutbox.InTx and pgxoutbox.Tx. In a handler, use pgxinbox.Tx.
package pgxdb

import (
	"cmp"
	"context"
	"database/sql"
	"math"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/internal/pool"
	"github.com/seambus/seambus/internal/dbpool"
	"github.com/seambus/seambus/internal/pgxpipe"
)

// WithPools opens each PostgreSQL database of the file as a pgxpool.Pool; see [Pool]. The keys
// max_open, max_lifetime and auth apply to that pool, and new connections read rotated credentials.
// max_idle has no effect. The stack closes the pools.
//
// Transactions of handlers and of Outbox.InTx send BEGIN together with their first statement, unless
// the pool has a tracer. For pgx's connection behind a sql.Conn, use the method Conn() *pgx.Conn of the
// driver's connection; it is not a *stdlib.Conn.
//
// The functions may change the settings of each pool before it opens, for example to set a tracer.
// User, password and TLS always come from the file.
func WithPools(adjust ...func(*pgxpool.Config)) config.Option {
	return opener{Option: config.WithDrivers(), adjust: adjust}
}

// pools has the pool of each open handle. database/sql does not give its connector back.
var pools sync.Map

// Pool returns the pool behind a database that [WithPools] has opened. It returns nil for other
// databases, and after the stack has closed. Do not close the pool.
func Pool(db *sql.DB) *pgxpool.Pool {
	found, _ := pools.Load(db)
	p, _ := found.(*pgxpool.Pool)
	return p
}

// opener is an option that package config recognises as a [pool.Opener]. The embedded option
// changes nothing.
type opener struct {
	config.Option

	adjust []func(*pgxpool.Config)
}

// pingTimeout limits the test of an idle connection. After a failover it may never answer.
const pingTimeout = 2 * time.Second

func (o opener) OpenPool(s pool.Settings) (*sql.DB, func(), error) {
	settings, err := pgxpool.ParseConfig(s.Source)
	if err != nil {
		return nil, nil, err
	}
	settings.MaxConns = int32(min(s.MaxOpen, math.MaxInt32))
	settings.MaxConnLifetime = s.MaxLifetime
	settings.MaxConnIdleTime = dbpool.IdleConnTime
	settings.HealthCheckPeriod = dbpool.IdleConnTime / 2
	settings.PingTimeout = cmp.Or(settings.PingTimeout, pingTimeout)
	for _, adjust := range o.adjust {
		if adjust != nil {
			adjust(settings)
		}
	}
	settings.BeforeConnect = withCredentials(s.Reload, settings.BeforeConnect)
	p, err := pgxpool.NewWithConfig(context.Background(), settings)
	if err != nil {
		return nil, nil, err
	}
	db := sql.OpenDB(pgxpipe.Wrap(stdlib.GetPoolConnector(p), settings.ConnConfig))
	db.SetMaxIdleConns(0) // idle connections belong to the pool
	pools.Store(db, p)
	return db, func() {
		pools.Delete(db)
		release(p)
	}, nil
}

type beforeConnect = func(context.Context, *pgx.ConnConfig) error

// withCredentials gives each new connection the current credentials, and then calls next.
func withCredentials(reload func(context.Context) (string, error), next beforeConnect) beforeConnect {
	return func(ctx context.Context, c *pgx.ConnConfig) error {
		source, err := reload(ctx)
		if err != nil {
			return err
		}
		fresh, err := pgx.ParseConfig(source)
		if err != nil {
			return err
		}
		c.User = fresh.User
		c.Password = fresh.Password
		c.TLSConfig = fresh.TLSConfig
		c.Fallbacks = fresh.Fallbacks
		if c.ConnectTimeout == 0 {
			c.ConnectTimeout = fresh.ConnectTimeout
		}
		if next == nil {
			return nil
		}
		return next(ctx, c)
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
