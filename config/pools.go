package config

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/config/internal/file"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// connections is the default maximum number of connections to a database server.
const connections = 20

// These parameters of pgxpool also apply to a pool of database/sql.
const (
	poolSizeName     = "pool_max_conns"
	poolLifetimeName = "pool_max_conn_lifetime"
	poolIdleTimeName = "pool_max_conn_idle_time"
)

// onlyPgxpool are the other parameters of pgxpool.
var onlyPgxpool = []string{"pool_min_conns", "pool_min_idle_conns", "pool_max_conn_lifetime_jitter", "pool_health_check_period", "pool_ping_timeout"}

// ofPool reports whether a parameter is for the pool. A connection would send it to the server, which
// refuses it.
func (l Link) ofPool(name string) bool {
	return l.Scheme == postgresScheme && (name == poolSizeName || name == poolLifetimeName || name == poolIdleTimeName || slices.Contains(onlyPgxpool, name))
}

// checkPool returns an error for each parameter that pgxpool refuses.
func (l Link) checkPool() error {
	var errs []error
	for _, p := range l.query {
		value := l.value(p.name)
		n, notNumber := strconv.ParseInt(value, 10, 32)
		_, notDuration := time.ParseDuration(value)
		switch counts := strings.HasSuffix(p.name, "_conns"); {
		case !l.ofPool(p.name):
		case counts && (notNumber != nil || p.name == poolSizeName && n < 1):
			errs = append(errs, fmt.Errorf("has %s=%s: write a number of connections, such as 10", p.name, file.Shown(value)))
		case !counts && notDuration != nil:
			errs = append(errs, fmt.Errorf("has %s=%s: write a duration, such as 30s", p.name, file.Shown(value)))
		}
	}
	return errors.Join(errs...)
}

// limits returns the settings of the pool. A key of the file wins over a parameter of the URL.
func (db Database) limits() (size int, lifetime, idleTime time.Duration) {
	size, idleTime = connections, dbpool.IdleConnTime
	switch l := db.URL; l.Scheme {
	case sqliteScheme:
		size = 1     // SQLite has only one writer at a time, and waiting for a connection is better than waiting for its lock
		idleTime = 0 // a database in memory would end with its connection
	case postgresScheme: // checkPool has refused invalid values
		size, _ = strconv.Atoi(cmp.Or(l.value(poolSizeName), strconv.Itoa(size)))
		lifetime, _ = time.ParseDuration(l.value(poolLifetimeName))
		idleTime, _ = time.ParseDuration(cmp.Or(l.value(poolIdleTimeName), idleTime.String()))
	}
	return *cmp.Or(db.MaxOpen, &size), *cmp.Or(db.MaxLifetime, &lifetime), idleTime
}

// newPool returns a pool of database/sql with the settings.
func (db Database) newPool(connector driver.Connector) *sql.DB {
	pool := sql.OpenDB(connector)
	size, lifetime, idleTime := db.limits()
	pool.SetMaxOpenConns(size)
	pool.SetMaxIdleConns(*cmp.Or(db.MaxIdle, &size)) // a new connection costs more than a transaction
	pool.SetConnMaxIdleTime(idleTime)
	pool.SetConnMaxLifetime(lifetime)
	dbpool.Of(pool).Describe(dbpool.Settings{Connector: connector, Lifetime: lifetime, IdleTime: idleTime})
	return pool
}

// poolSource returns the data source name for a pgxpool, with all its settings.
func (db Database) poolSource() string {
	size, lifetime, idleTime := db.limits()
	check := dbpool.IdleConnTime / 2
	if lifetime > 0 { // only the check closes an old connection that is not used
		check = min(check, max(lifetime/4, time.Second))
	}
	l := db.URL.withConnectTimeout()
	l = l.with(poolSizeName, strconv.Itoa(min(size, math.MaxInt32))) // pgx takes the last value of a parameter
	l = l.with(poolLifetimeName, lifetime.String())
	l = l.with(poolIdleTimeName, idleTime.String())
	l = l.withDefault("pool_health_check_period", check.String())
	l = l.withDefault("pool_ping_timeout", "2s") // after a failover an idle connection may never answer
	return l.dataSource()
}

// openDatabase opens a database that the stack owns, and checks that it answers, unless it may be late.
func (s *Stack) openDatabase(ctx context.Context, db Database, late bool) (*sql.DB, error) {
	opener := s.config.in().pools
	if opener == nil || db.URL.Scheme != postgresScheme {
		for _, name := range onlyPgxpool {
			if db.URL.ofPool(name) && db.URL.has(name) {
				s.Logger().WarnContext(ctx, "parameter has no effect without pgxdb.WithPools", "database", db.URL.String(), "parameter", name)
			}
		}
		if late {
			return db.pool()
		}
		return db.open(ctx)
	}
	handle, release, err := opener.OpenPool(db.poolSource(), db.currentSource)
	if err != nil {
		return nil, fmt.Errorf("%s cannot be opened: %w", db.URL, db.URL.doubt.Hide(err))
	}
	s.releases = append(s.releases, release)
	db.applyHints(handle)
	if late {
		return handle, nil
	}
	if err := dialect.Reach(ctx, handle); err != nil {
		return nil, errors.Join(db.URL.unreached(db.URL.doubt.Hide(err)), handle.Close())
	}
	return handle, nil
}
