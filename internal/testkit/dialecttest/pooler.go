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
	run(direct.Open(tb), `DROP SCHEMA public CASCADE; CREATE SCHEMA public`)
	return direct, pooled
}
