package dialecttest

import (
	"database/sql/driver"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// pipelinedVariable makes [Database.Open] use [Database.Pipelined] on PostgreSQL. make test-pgxpool sets it.
const pipelinedVariable = "SEAMBUS_TEST_PIPELINED"

// Pipelined returns a connector for PostgreSQL that sends BEGIN together with the first statement, as
// the pools of package pgxdb do.
func (d Database) Pipelined(tb testing.TB) driver.Connector {
	tb.Helper()
	config, err := pgx.ParseConfig(d.DSN)
	check(tb, err)
	return pgxpipe.Wrap(stdlib.GetConnector(*config), config)
}
