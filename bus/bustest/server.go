package bustest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
)

const serverConnections = 12 // of each database

// address has the arguments of [WithDatabase].
type address struct{ driver, dsn string }

// server creates the databases of one kit on PostgreSQL or MySQL.
type server struct {
	address

	admin   *sql.DB
	product dialect.Name
	sql     serverSQL
	prefix  string // of the names of this kit's databases
	created atomic.Int64
}

// serverSQL has the statements of one product. {name} is the name of a database, or the prefix of all.
type serverSQL struct {
	create, drop string
	enter        []string
	// waiting lists the statements of the kit that may wait for a lock.
	waiting string
	// sightings is how often in a row a statement must be listed to count as waiting.
	sightings int
}

var serverStatements = map[dialect.Name]serverSQL{
	dialect.Postgres: {
		create: `CREATE SCHEMA {name}`, drop: `DROP SCHEMA {name} CASCADE`,
		// With public in the path, the kit would find the real tables of a developer's database.
		enter:     []string{`SET search_path = {name}`, `SET application_name = {name}`},
		waiting:   `SELECT concat(pid, query) FROM pg_stat_activity WHERE application_name LIKE '{name}%' AND wait_event_type = 'Lock'`,
		sightings: 5,
	},
	dialect.MySQL: {
		create: `CREATE DATABASE {name}`, drop: `DROP DATABASE {name}`, enter: []string{`USE {name}`},
		// InnoDB's own tables of locks need the right PROCESS, and are stale while they are polled.
		waiting:   `SELECT concat(id, info) FROM information_schema.processlist WHERE db LIKE '{name}%' AND info IS NOT NULL`,
		sightings: 150, // a slow statement looks the same as one that waits
	},
}

func withName(statement, name string) string { return strings.ReplaceAll(statement, "{name}", name) }

// connect fails the test if the kit cannot use the server.
func connect(tb testing.TB, bubble bool, at address) *server {
	tb.Helper()
	switch {
	case bubble:
		tb.Fatalf("bustest: WithDatabase does not work in a synctest bubble, because the server has its own clock: remove synctest.Test")
	case at.dsn == "": // a driver would connect to its default address
		tb.Fatalf("bustest: WithDatabase: the data source name is empty (is its environment variable set?)")
	}
	admin, err := sql.Open(at.driver, at.dsn)
	if err != nil {
		tb.Fatalf("bustest: WithDatabase: %v", err)
	}
	tb.Cleanup(func() { _ = admin.Close() })
	d, err := dialect.For(admin)
	if err != nil {
		tb.Fatalf("bustest: WithDatabase: %v", err)
	}
	if !d.Shared() {
		tb.Fatalf("bustest: WithDatabase: the database is SQLite, want PostgreSQL, MariaDB or MySQL: omit the option to use SQLite")
	}
	return &server{address: at, admin: admin, product: d.Name(), sql: serverStatements[d.Name()], prefix: fmt.Sprintf("bustest_%016x_", rand.Uint64())}
}

// name returns the name of the kit's nth database.
func (s *server) name(n int64) string { return fmt.Sprint(s.prefix, n) }

// create returns a pool whose connections use a new, empty database.
func (s *server) create(ctx context.Context) (db *sql.DB, remove func() error, err error) {
	c := &connector{server: s, name: s.name(s.created.Add(1))}
	if d, ok := s.admin.Driver().(driver.DriverContext); ok {
		if c.inner, err = d.OpenConnector(s.dsn); err != nil {
			return nil, nil, err
		}
	}
	run := func(statement string) error {
		ctx, cancel := context.WithTimeout(ctx, dbpool.LongPatience)
		defer cancel()
		_, err := s.admin.ExecContext(ctx, withName(statement, c.name))
		return err
	}
	if err := run(s.sql.create); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", withName(s.sql.create, c.name), err)
	}
	var connects driver.Connector = c
	if s.product == dialect.MySQL {
		connects = outbox.WrapMySQL(c)
	}
	db = sql.OpenDB(connects)
	db.SetMaxOpenConns(serverConnections)
	db.SetMaxIdleConns(serverConnections)
	return db, func() error { return run(s.sql.drop) }, nil
}

// waiting returns a text for each statement of the kit that may wait for a lock. On MySQL these are all
// running statements, so only one that stays in the list is waiting.
func (s *server) waiting(ctx context.Context) (all []string, err error) {
	rows, err := s.admin.QueryContext(ctx, withName(s.sql.waiting, s.prefix))
	if err != nil {
		return nil, err
	}
	defer func() { _ = rows.Close() }()
	for rows.Next() {
		var text string
		if err := rows.Scan(&text); err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return all, rows.Err()
}

// connector moves each new connection into one database. So the kit need not know the driver's format
// of data source names.
type connector struct {
	server *server
	inner  driver.Connector // nil if the driver has none
	name   string
}

func (c *connector) Driver() driver.Driver { return c.server.admin.Driver() }

func (c *connector) Connect(ctx context.Context) (conn driver.Conn, err error) {
	if c.inner != nil {
		conn, err = c.inner.Connect(ctx)
	} else {
		conn, err = c.Driver().Open(c.server.dsn)
	}
	if err != nil {
		return nil, err
	}
	x, ok := conn.(driver.ExecerContext)
	if !ok {
		return nil, errors.Join(fmt.Errorf("%T has no method ExecContext: use another driver", conn), conn.Close())
	}
	for _, statement := range c.server.sql.enter {
		if _, err := x.ExecContext(ctx, withName(statement, c.name), nil); err != nil {
			return nil, errors.Join(err, conn.Close())
		}
	}
	return conn, nil
}
