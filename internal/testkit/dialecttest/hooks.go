package dialecttest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"reflect"
	"testing"
)

// Begin is the text with which [Hooks.Before] is called for a transaction of database/sql.
const Begin = "BEGIN"

// Hooks let a test see or fail the statements of a pool. Each may be nil.
type Hooks struct {
	// Before is called before each statement. If it returns an error, the statement is not sent.
	Before func(ctx context.Context, text string, args []driver.NamedValue) error
	// After is called when a statement without a result has succeeded. An error closes the connection.
	After func(text string, args []driver.NamedValue) error
	// Row is called for each row of a result.
	Row func(row []driver.Value)
}

// Hooked is like Open, and calls the hooks.
func (d Database) Hooked(tb testing.TB, h Hooks) *sql.DB {
	tb.Helper()
	db := sql.OpenDB(h.Connector(d.Open(tb).Driver(), d.DSN))
	tb.Cleanup(func() { _ = db.Close() })
	return db
}

// Connector returns a connector whose connections call the hooks.
func (h Hooks) Connector(d driver.Driver, dsn string) driver.Connector { return hooked{h, d, dsn} }

type hooked struct {
	Hooks

	driver driver.Driver
	dsn    string
}

// Driver returns the real driver, because package dialect recognizes a database by it.
func (h hooked) Driver() driver.Driver { return h.driver }

func (h hooked) Connect(ctx context.Context) (driver.Conn, error) {
	inner, err := Connect(ctx, h.driver, h.dsn)
	if err != nil {
		return nil, err
	}
	return hookedConn{inner.(Conn), h.Hooks}, nil
}

// Conn is what the connections of all three drivers implement, and those of [Hooks.Connector].
type Conn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
}

type hookedConn struct {
	Conn
	Hooks
}

func (c hookedConn) before(ctx context.Context, text string, args []driver.NamedValue) error {
	if c.Before == nil {
		return nil
	}
	return c.Before(ctx, text, args)
}

func (c hookedConn) exec(ctx context.Context, text string, args []driver.NamedValue, run func() (driver.Result, error)) (driver.Result, error) {
	if err := c.before(ctx, text, args); err != nil {
		return nil, err
	}
	result, err := run()
	if err == nil && c.After != nil {
		if err = c.After(text, args); err != nil {
			_ = c.Close()
		}
	}
	return result, err
}

func (c hookedConn) query(ctx context.Context, text string, args []driver.NamedValue, run func() (driver.Rows, error)) (driver.Rows, error) {
	if err := c.before(ctx, text, args); err != nil {
		return nil, err
	}
	rows, err := run()
	if err != nil || c.Row == nil {
		return rows, err
	}
	return hookedRows{rows, c.Row}, nil
}

// CheckNamedValue lets pgx take arrays.
func (c hookedConn) CheckNamedValue(v *driver.NamedValue) error {
	_, valuer := v.Value.(driver.Valuer)
	if checker, ok := c.Conn.(driver.NamedValueChecker); ok && !valuer && reflect.ValueOf(v.Value).Kind() == reflect.Slice {
		return checker.CheckNamedValue(v)
	}
	return driver.ErrSkip
}

func (c hookedConn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	if err := c.before(ctx, Begin, nil); err != nil {
		return nil, err
	}
	return c.Conn.BeginTx(ctx, opts)
}

func (c hookedConn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	return c.exec(ctx, text, args, func() (driver.Result, error) { return c.Conn.ExecContext(ctx, text, args) })
}

func (c hookedConn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	return c.query(ctx, text, args, func() (driver.Rows, error) { return c.Conn.QueryContext(ctx, text, args) })
}

func (c hookedConn) PrepareContext(ctx context.Context, text string) (driver.Stmt, error) {
	inner, err := c.Conn.PrepareContext(ctx, text)
	if err != nil {
		return nil, err
	}
	return hookedStmt{inner, c, text}, nil
}

type hookedStmt struct {
	driver.Stmt

	conn hookedConn
	text string
}

func (s hookedStmt) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	return s.conn.exec(ctx, s.text, args, func() (driver.Result, error) { return s.Stmt.(driver.StmtExecContext).ExecContext(ctx, args) })
}

func (s hookedStmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	return s.conn.query(ctx, s.text, args, func() (driver.Rows, error) { return s.Stmt.(driver.StmtQueryContext).QueryContext(ctx, args) })
}

type hookedRows struct {
	driver.Rows

	see func(row []driver.Value)
}

func (r hookedRows) Next(row []driver.Value) error {
	err := r.Rows.Next(row)
	if err == nil {
		r.see(row)
	}
	return err
}
