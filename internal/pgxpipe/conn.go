package pgxpipe

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/dbpool"
)

// plain lets conn embed pgx's connection, and have a method Conn too.
type plain = stdlib.Conn

type conn struct {
	*plain

	session *session
	tx      *tx // nil outside a transaction of this package
}

// tx is a transaction whose BEGIN waits for the first statement.
type tx struct {
	conn     *conn
	ctx      context.Context // of BeginTx; pgx uses it for COMMIT and ROLLBACK too
	begin    string          // empty after it was sent
	patience time.Duration   // for the answer to BEGIN
	err      error           // of BEGIN
}

var begins = map[sql.IsolationLevel]string{
	sql.LevelDefault:        "begin",
	sql.LevelReadCommitted:  "begin isolation level read committed",
	sql.LevelRepeatableRead: "begin isolation level repeatable read",
	sql.LevelSerializable:   "begin isolation level serializable",
}

// The status of a session.
const (
	idle   = 'I'
	inside = 'T' // of a transaction that has not failed
)

// BeginTx sends nothing for a transaction of package dialect. Others begin as they do with pgx.
func (c *conn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	patience, ours := dbpool.BeginPatience(ctx)
	text, known := begins[sql.IsolationLevel(opts.Isolation)]
	if pg := c.session.pgx.PgConn(); !ours || !known || opts.ReadOnly || pg.IsClosed() || pg.TxStatus() != idle {
		return c.plain.BeginTx(ctx, opts)
	}
	c.tx = &tx{conn: c, ctx: ctx, begin: text, patience: patience}
	return c.tx, nil
}

func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if c.tx == nil || c.tx.begin == "" {
		if err := c.begun(ctx); err != nil {
			return nil, err
		}
		return c.plain.ExecContext(ctx, query, args)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if first := c.session.encode(query, args); first != nil {
		rows, err := c.tx.sendBegin(ctx, first)
		return driver.RowsAffected(rows), err
	}
	if err := c.begun(ctx); err != nil {
		return nil, err
	}
	result, err := c.plain.ExecContext(ctx, query, args)
	if err != nil {
		return nil, err
	}
	if err := c.session.learn(ctx, query, args); err != nil && !c.session.usable() {
		return nil, err
	}
	return result, nil
}

// begun returns nil if the next statement may be sent alone. It sends a BEGIN that waits.
func (c *conn) begun(ctx context.Context) error {
	switch {
	case c.tx == nil:
		return nil
	case c.tx.begin == "":
		return c.tx.err
	case ctx.Err() != nil:
		return ctx.Err()
	}
	_, err := c.tx.sendBegin(ctx, nil)
	return err
}

func (t *tx) sendBegin(ctx context.Context, first *statement) (rows int64, err error) {
	text := t.begin
	t.begin = ""
	rows, t.err, err = t.conn.session.begin(ctx, text, t.patience, first)
	if t.err != nil {
		return 0, t.err
	}
	return rows, err
}

func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	if err := c.begun(ctx); err != nil {
		return nil, err
	}
	return c.plain.QueryContext(ctx, query, args)
}

func (c *conn) PrepareContext(ctx context.Context, query string) (driver.Stmt, error) {
	if err := c.begun(ctx); err != nil {
		return nil, err
	}
	s, err := c.plain.PrepareContext(ctx, query)
	if err != nil {
		return nil, err
	}
	return prepared{s.(*stdlib.Stmt), c}, nil
}

// Conn returns pgx's connection, inside the transaction. If BEGIN fails, the connection is closed.
func (c *conn) Conn() *pgx.Conn {
	if c.tx != nil && c.begun(c.tx.ctx) != nil {
		c.session.close()
	}
	return c.session.pgx
}

// prepared is a statement that may be older than the transaction in which it runs.
type prepared struct {
	*stdlib.Stmt

	conn *conn
}

func (s prepared) ExecContext(ctx context.Context, args []driver.NamedValue) (driver.Result, error) {
	if err := s.conn.begun(ctx); err != nil {
		return nil, err
	}
	return s.Stmt.ExecContext(ctx, args)
}

func (s prepared) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	if err := s.conn.begun(ctx); err != nil {
		return nil, err
	}
	return s.Stmt.QueryContext(ctx, args)
}

// Commit has the results of pgx's Commit.
func (t *tx) Commit() error {
	t.conn.tx = nil
	if t.begin != "" || t.err != nil { // the server has no transaction
		return t.err
	}
	s := t.conn.session
	tag, err := s.pgx.Exec(t.ctx, "commit")
	switch {
	case err != nil && s.pgx.PgConn().TxStatus() != idle:
		s.close()
	case err == nil && tag.String() == "ROLLBACK":
		return pgx.ErrTxCommitRollback
	}
	return err
}

// Rollback has the results of pgx's Rollback.
func (t *tx) Rollback() error {
	t.conn.tx = nil
	s := t.conn.session
	if t.begin != "" || t.err != nil && s.pgx.PgConn().TxStatus() == idle {
		return nil
	}
	_, err := s.pgx.Exec(t.ctx, "rollback")
	if err != nil {
		s.close()
	}
	return err
}
