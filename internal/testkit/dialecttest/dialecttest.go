// Package dialecttest gives a test a new database on every available server.
package dialecttest

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver pgx
	_ "modernc.org/sqlite"             // registers the driver sqlite

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// The variables by which tests find servers; `scripts/services env` sets them.
const (
	PostgresVariable = testlevel.PostgresVariable
	MySQLVariable    = "SEAMBUS_TEST_MYSQL_DSN"
)

// Database is an empty database for one test. It is dropped at the end of the test.
type Database struct {
	Name   dialect.Name
	Driver string
	DSN    string
	schema string

	pipelined bool
}

// Schema returns the name of the schema on PostgreSQL, of the database on MySQL.
func (d Database) Schema() string { return d.schema }

// Open returns a pool of connections, closed at the end of the test.
func (d Database) Open(tb testing.TB) *sql.DB {
	tb.Helper()
	var db *sql.DB
	if d.Driver == "mysql" || d.Driver == "pgx" && (d.pipelined || os.Getenv(pipelinedVariable) != "") {
		db = sql.OpenDB(d.Pipelined(tb))
	} else {
		var err error
		db, err = sql.Open(d.Driver, d.DSN)
		check(tb, err)
	}
	db.SetMaxIdleConns(20) // with the default of 2, half of all statements would open a new connection under load
	tb.Cleanup(func() { _ = db.Close() })
	return db
}

// Migrated is like Open, and also creates the tables of these sets.
func (d Database) Migrated(tb testing.TB, sets ...string) *sql.DB {
	tb.Helper()
	if d.copyMigrated(tb, sets) {
		return d.Open(tb)
	}
	return d.migrate(tb, sets)
}

func (d Database) migrate(tb testing.TB, sets []string) *sql.DB {
	tb.Helper()
	db := d.Open(tb)
	of, err := dialect.For(db)
	check(tb, err)
	for _, set := range sets {
		check(tb, dbschema.Of(of).Migrate(context.Background(), db, set))
	}
	return db
}

// Another returns a second database of the same kind.
func (d Database) Another(tb testing.TB) Database {
	tb.Helper()
	switch d.Name {
	case dialect.Postgres:
		return Postgres(tb)
	case dialect.MySQL:
		return MySQL(tb)
	case dialect.SQLite:
	}
	return SQLite(tb)
}

// Each runs a test on SQLite, PostgreSQL and MySQL, in parallel.
func Each(t *testing.T, fn func(t *testing.T, d Database)) {
	t.Helper()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		testlevel.Duplicate(t)
		fn(t, SQLite(t))
	})
	EachServer(t, fn)
}

// EachServer runs a test on PostgreSQL and MySQL, in parallel.
func EachServer(t *testing.T, fn func(t *testing.T, d Database)) {
	t.Helper()
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		fn(t, Postgres(t))
	})
	t.Run("mysql", func(t *testing.T) {
		t.Parallel()
		testlevel.Duplicate(t)
		fn(t, MySQL(t))
	})
}

const sqliteSettings = "?_pragma=journal_mode(WAL)&_pragma=synchronous(NORMAL)&_pragma=busy_timeout(10000)&_txlock=immediate"

// SQLite returns a file.
func SQLite(tb testing.TB) Database {
	tb.Helper()
	if os.Getenv(pipelinedVariable) != "" {
		tb.Skip("SQLite has no second driver")
	}
	return Database{Name: dialect.SQLite, Driver: "sqlite", DSN: "file:" + filepath.Join(tb.TempDir(), "x.db") + sqliteSettings}
}

// Postgres returns a schema.
func Postgres(tb testing.TB) Database {
	tb.Helper()
	base := testlevel.Server(tb, PostgresVariable)
	name := scratchName()
	admin(tb, "pgx", base, "CREATE SCHEMA "+name, "DROP SCHEMA "+name+" CASCADE")
	u, err := url.Parse(base)
	check(tb, err)
	q := u.Query()
	q.Set("search_path", name)
	q.Set("application_name", name) // identifies this test's connections in pg_stat_activity
	u.RawQuery = q.Encode()
	return Database{Name: dialect.Postgres, Driver: "pgx", DSN: u.String(), schema: name}
}

// MySQL returns a database.
func MySQL(tb testing.TB) Database {
	tb.Helper()
	base := testlevel.Server(tb, MySQLVariable)
	name := scratchName()
	admin(tb, "mysql", base, "CREATE DATABASE "+name, "DROP DATABASE "+name)
	cfg, err := mysql.ParseDSN(base)
	check(tb, err)
	cfg.DBName = name
	return Database{Name: dialect.MySQL, Driver: "mysql", DSN: cfg.FormatDSN(), schema: name}
}

func scratchName() string { return fmt.Sprintf("seambus_test_%016x", rand.Uint64()) }

// admin runs one statement now and the other at the end of the test.
func admin(tb testing.TB, driver, dsn, before, after string) {
	tb.Helper()
	db, err := sql.Open(driver, dsn)
	check(tb, err)
	tb.Cleanup(func() {
		if _, err := db.ExecContext(context.Background(), after); err != nil {
			tb.Error(err)
		}
		_ = db.Close()
	})
	_, err = db.ExecContext(tb.Context(), before)
	check(tb, err)
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}
