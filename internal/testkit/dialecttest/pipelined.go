package dialecttest

import (
	"database/sql/driver"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/mysqlpipe"
	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// pipelinedVariable makes [Database.Open] use [Database.Pipelined] on servers. make test-pgxpool sets it.
const pipelinedVariable = "SEAMBUS_TEST_PIPELINED"

// Pipelined returns a connector for a server that saves round trips, as the pools of package pgxdb do on
// PostgreSQL, and those of package config on MariaDB.
func (d Database) Pipelined(tb testing.TB) driver.Connector {
	tb.Helper()
	if d.Driver == "mysql" {
		connector, err := mysql.MySQLDriver{}.OpenConnector(d.DSN)
		check(tb, err)
		return mysqlpipe.Wrap(connector)
	}
	config, err := pgx.ParseConfig(d.DSN)
	check(tb, err)
	return pgxpipe.Wrap(stdlib.GetConnector(*config), config)
}

// WithPipeline returns the same database, whose Open uses [Database.Pipelined].
func (d Database) WithPipeline() Database {
	d.pipelined = true
	return d
}
