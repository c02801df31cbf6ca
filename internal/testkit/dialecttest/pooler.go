package dialecttest

import (
	"context"
	"net/url"
	"testing"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// PgBouncer returns an empty database with its own address, and with that of a PgBouncer in
// transaction mode. It is not a schema, because PgBouncer refuses the parameter search_path. Tests use
// it one after the other and it stays, because DROP DATABASE waits for a checkpoint of the whole server.
func PgBouncer(tb testing.TB) (direct, pooled Database) {
	tb.Helper()
	const name = "seambus_test_pooled"
	at := func(variable string) Database {
		u, err := url.Parse(testlevel.Server(tb, variable))
		check(tb, err)
		q := u.Query()
		q.Set("default_query_exec_mode", "exec")
		u.Path, u.RawQuery = "/"+name, q.Encode()
		return Database{Name: dialect.Postgres, Driver: "pgx", DSN: u.String(), schema: "public"}
	}
	direct, pooled = at(PostgresVariable), at("SEAMBUS_TEST_PGBOUNCER_URL")
	reserve(tb, name, direct)
	return direct, pooled
}

// PostgresAlone returns an empty database that no other test uses meanwhile. Tests with the same purpose
// use it one after the other. It needs a superuser.
func PostgresAlone(tb testing.TB, purpose string) Database {
	tb.Helper()
	d := Database{Name: dialect.Postgres, Driver: "pgx", DSN: testlevel.Server(tb, PostgresVariable), schema: "public"}
	d.NeedSuperuser(tb)
	u, err := url.Parse(d.DSN)
	check(tb, err)
	name := "seambus_test_" + purpose
	u.Path = "/" + name
	d.DSN = u.String()
	reserve(tb, name, d)
	return d
}

// reserve creates or empties the database d, and keeps other tests away until this one ends.
func reserve(tb testing.TB, name string, d Database) {
	tb.Helper()
	lock, err := Database{Driver: "pgx", DSN: testlevel.Server(tb, PostgresVariable)}.Open(tb).Conn(tb.Context())
	check(tb, err)
	tb.Cleanup(func() { dbpool.Discard(lock) })
	run := func(x dialect.Execer, text string) int64 {
		n, err := dbpool.Changed(x.ExecContext(context.Background(), text))
		check(tb, err)
		return n
	}
	run(lock, `SELECT pg_advisory_lock(hashtext('`+name+`'))`)
	if run(lock, `SELECT FROM pg_database WHERE datname = '`+name+`'`) == 0 {
		run(lock, `CREATE DATABASE `+name+` TEMPLATE template0`)
	}
	tb.Cleanup(func() { // PgBouncer would keep its sessions for the next test
		run(lock, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '`+name+`' AND backend_type = 'client backend'`)
	})
	db := d.Open(tb)
	if run(db, `SELECT WHERE current_database() = '`+name+`'`) == 0 {
		tb.Fatalf("%s names its database in a parameter: write it in the path", PostgresVariable)
	}
	run(db, `DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
}
