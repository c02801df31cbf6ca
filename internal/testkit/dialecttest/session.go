package dialecttest

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
)

// OnConnections runs a statement on n connections, which then stay in the pool.
func OnConnections(tb testing.TB, db *sql.DB, n int, statement string) {
	tb.Helper()
	if n == 0 {
		return
	}
	c, err := db.Conn(tb.Context())
	check(tb, err)
	_, err = c.ExecContext(tb.Context(), statement)
	check(tb, err)
	OnConnections(tb, db, n-1, statement)
	check(tb, c.Close())
}

// ReadOnly returns a statement after which a session behaves like one on a former primary.
func (d Database) ReadOnly() string {
	if d.Name == dialect.Postgres {
		return `SET default_transaction_read_only = on`
	}
	return `SET SESSION TRANSACTION READ ONLY`
}

// IdleLimit returns for how many seconds a transaction of this session may be idle.
func (d Database) IdleLimit(tb testing.TB, q dialect.Querier) (seconds int) {
	tb.Helper()
	text := `SELECT @@session.wait_timeout`
	if d.Name == dialect.Postgres {
		text = `SELECT CAST(setting AS integer) / 1000 FROM pg_settings WHERE name = 'idle_in_transaction_session_timeout'`
	}
	check(tb, q.QueryRowContext(tb.Context(), text).Scan(&seconds))
	return seconds
}
