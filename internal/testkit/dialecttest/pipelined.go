package dialecttest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/mysqlpipe"
	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// pipelinedVariable makes [Database.Open] use [Database.Pipelined] on PostgreSQL too. make test-pgxpool sets it.
const pipelinedVariable = "SEAMBUS_TEST_PIPELINED"

// Pipelined returns a connector for a server that saves round trips, as the pools of package config do.
func (d Database) Pipelined(tb testing.TB) driver.Connector {
	tb.Helper()
	if d.Driver == "mysql" {
		connector, err := mysql.MySQLDriver{}.OpenConnector(d.DSN)
		check(tb, err)
		return mysqlpipe.Wrap(connector)
	}
	config, err := pgx.ParseConfig(d.DSN)
	check(tb, err)
	return stdlib.GetConnector(*config, stdlib.OptionBeforeConnect(pgxpipe.Enable))
}

// WithPipeline returns the same database, whose Open uses [Database.Pipelined].
func (d Database) WithPipeline() Database {
	d.pipelined = true
	return d
}

// Open is [sql.Open] for a pool in which events can be recorded, also on MySQL.
func Open(driverName, dsn string) (*sql.DB, error) {
	if driverName != "mysql" {
		return sql.Open(driverName, dsn)
	}
	connector, err := mysql.MySQLDriver{}.OpenConnector(dsn)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(mysqlpipe.Wrap(connector)), nil
}

// Connect is d.Open for a connection in which events can be recorded, also on MySQL.
func Connect(ctx context.Context, d driver.Driver, dsn string) (driver.Conn, error) {
	my, ok := d.(*mysql.MySQLDriver)
	if !ok {
		return d.Open(dsn)
	}
	connector, err := my.OpenConnector(dsn)
	if err != nil {
		return nil, err
	}
	return mysqlpipe.Wrap(connector).Connect(context.WithoutCancel(ctx))
}
