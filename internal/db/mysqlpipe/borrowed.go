package mysqlpipe

import (
	"context"
	"database/sql"
	"database/sql/driver"
)

// borrowed runs statements of database/sql on a connection that its own pool has locked. It is rarely
// needed, so it opens its handle at the first statement.
type borrowed struct {
	conn plain
	db   *sql.DB
}

func (b *borrowed) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	return b.handle().ExecContext(ctx, query, args...)
}

func (b *borrowed) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return b.handle().QueryContext(ctx, query, args...)
}

func (b *borrowed) handle() *sql.DB {
	if b.db == nil {
		b.db = sql.OpenDB(lent{b.conn})
		b.db.SetMaxOpenConns(1)
	}
	return b.db
}

func (b *borrowed) close() {
	if b.db != nil {
		_ = b.db.Close() // lent.Close does not fail
	}
}

// lent is a connection that stays open, and its connector.
type lent struct{ plain }

func (l lent) Connect(context.Context) (driver.Conn, error) { return l, nil }
func (lent) Driver() driver.Driver                          { return nil }
func (lent) Close() error                                   { return nil }
