// Package storetest lets a test act at an exact point between two steps of the code under test. It
// wraps the database driver, so that code needs no hook.
package storetest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// BeforeBegin opens d. When a statement has contained text, the next transaction calls fn before it
// begins. fn is called once, and the test fails if it is never called.
func BeforeBegin(tb testing.TB, d dialecttest.Database, text string, fn func()) *sql.DB {
	tb.Helper()
	return open(tb, d, &connector{text: text, fn: fn})
}

// BeforeNext is [BeforeBegin], but the next statement also calls fn.
func BeforeNext(tb testing.TB, d dialecttest.Database, text string, fn func()) *sql.DB {
	tb.Helper()
	return open(tb, d, &connector{text: text, fn: fn, beforeStatement: true})
}

func open(tb testing.TB, d dialecttest.Database, c *connector) *sql.DB {
	tb.Helper()
	c.driver, c.dsn = d.Open(tb).Driver(), d.DSN
	db := sql.OpenDB(c)
	tb.Cleanup(func() {
		_ = db.Close()
		if !c.called.Load() {
			tb.Errorf("nothing that calls fn followed a statement with %q, so the test shows nothing", c.text)
		}
	})
	return db
}

type connector struct {
	driver driver.Driver
	dsn    string

	text            string
	fn              func()
	seen, called    atomic.Bool
	beforeStatement bool
}

// Driver returns the real driver, because package dialect recognizes a database by it.
func (c *connector) Driver() driver.Driver { return c.driver }

func (c *connector) Connect(context.Context) (driver.Conn, error) {
	inner, err := c.driver.Open(c.dsn)
	if err != nil {
		return nil, err
	}
	return &conn{driverConn: inner.(driverConn), connector: c}, nil
}

func (c *connector) callOnce() {
	if c.seen.Load() && !c.called.Swap(true) {
		c.fn()
	}
}

// see notes a statement.
func (c *connector) see(text string) {
	if c.beforeStatement {
		c.callOnce()
	}
	if strings.Contains(text, c.text) {
		c.seen.Store(true)
	}
}

// begins matches the statements with which package dialect begins a short transaction.
var begins = regexp.MustCompile(`BEGIN IMMEDIATE|BEGIN ISOLATION|START TRANSACTION`)

// driverConn is what the connections of all three drivers implement.
type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
}

type conn struct {
	driverConn

	connector *connector
}

func (c *conn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	c.connector.see(text)
	return c.driverConn.QueryContext(ctx, text, args)
}

func (c *conn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	if begins.MatchString(text) {
		c.connector.callOnce()
	}
	c.connector.see(text)
	return c.driverConn.ExecContext(ctx, text, args)
}

func (c *conn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	c.connector.callOnce()
	return c.driverConn.BeginTx(ctx, opts)
}
