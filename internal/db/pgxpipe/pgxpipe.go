// Package pgxpipe wraps pgx's driver for database/sql, and saves one round trip in each transaction of
// the inbox: BEGIN travels with the inbox's first statements, in a batch of pgx. The statements of users
// are never changed or delayed.
package pgxpipe

import (
	"context"
	"database/sql"
	"database/sql/driver"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// Wrap returns a connector for the connections of c, which must come from package stdlib with this
// configuration. It returns c itself if there is a tracer, because a tracer may not see batches.
func Wrap(c driver.Connector, config *pgx.ConnConfig) driver.Connector {
	if config.Tracer != nil {
		return c
	}
	return connector{c}
}

type connector struct{ driver.Connector }

func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	raw, err := c.Connector.Connect(ctx)
	if inner, ok := raw.(*stdlib.Conn); ok {
		return &conn{plain: inner}, nil
	}
	return raw, err
}

// plain lets conn embed pgx's connection, and keep its method Conn.
type plain = stdlib.Conn

type conn struct {
	*plain

	late    bool // the next BeginTx sends nothing
	waiting *tx  // its BEGIN is not sent yet
}

// BeginWithNextStatement makes the next BeginTx send nothing. The first statement of that transaction
// must not be a prepared one. Its deadline covers BEGIN too.
func (c *conn) BeginWithNextStatement() { c.late = true }

var levels = map[sql.IsolationLevel]pgx.TxIsoLevel{
	sql.LevelDefault:        "",
	sql.LevelReadCommitted:  pgx.ReadCommitted,
	sql.LevelRepeatableRead: pgx.RepeatableRead,
	sql.LevelSerializable:   pgx.Serializable,
}

func (c *conn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	late := c.late
	c.late = false
	level, known := levels[sql.IsolationLevel(opts.Isolation)]
	if !late || !known || opts.ReadOnly || c.Conn().IsClosed() {
		return c.plain.BeginTx(ctx, opts)
	}
	c.waiting = &tx{conn: c, ctx: ctx, options: pgx.TxOptions{IsoLevel: level}}
	return c.waiting, nil
}

// ExecContext also takes a batch: an empty query whose only argument is a []pgx.QueuedQuery.
func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if query == "" && len(args) == 1 {
		if queries, ok := args[0].Value.([]pgx.QueuedQuery); ok {
			return c.send(ctx, queries)
		}
	}
	if c.waiting == nil || len(args) == 0 { // a text without arguments may have several statements
		if err := c.begin(ctx); err != nil {
			return nil, err
		}
		return c.plain.ExecContext(ctx, query, args)
	}
	values := make([]any, len(args))
	for i := range args {
		values[i] = args[i].Value
	}
	return c.send(ctx, []pgx.QueuedQuery{{SQL: query, Arguments: values}})
}

// send runs the queries in one round trip, after a BEGIN that waits. It adds up their rows.
func (c *conn) send(ctx context.Context, queries []pgx.QueuedQuery) (driver.Result, error) {
	batch := pgx.Batch{QueuedQueries: make([]*pgx.QueuedQuery, 0, 1+len(queries))}
	if c.waiting != nil {
		batch.BeginTx(c.waiting.options)
	}
	for i := range queries {
		batch.QueuedQueries = append(batch.QueuedQueries, &queries[i])
	}
	results := c.Conn().SendBatch(ctx, &batch)
	var rows int64
	for range batch.Len() {
		tag, _ := results.Exec() // Close returns the first error
		rows += tag.RowsAffected()
	}
	err := results.Close()
	if c.waiting != nil && (err == nil || c.Conn().PgConn().TxStatus() != 'I') { // otherwise BEGIN still waits
		c.begun(results.Tx())
	}
	return driver.RowsAffected(rows), err
}

func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	if err := c.begin(ctx); err != nil {
		return nil, err
	}
	return c.plain.QueryContext(ctx, query, args)
}

// begin sends a BEGIN that waits.
func (c *conn) begin(ctx context.Context) error {
	if c.waiting == nil {
		return nil
	}
	begun, err := c.Conn().BeginTx(ctx, c.waiting.options)
	if err == nil {
		c.begun(begun)
	}
	return err
}

func (c *conn) begun(tx pgx.Tx) {
	c.waiting.begun = tx
	c.waiting = nil
}

// tx is a transaction whose BEGIN waits for the first statement.
type tx struct {
	conn    *conn
	ctx     context.Context // of BeginTx; pgx's driver uses it for COMMIT and ROLLBACK too
	options pgx.TxOptions
	begun   pgx.Tx // nil while the server has no transaction
}

func (t *tx) Commit() error   { return t.end(pgx.Tx.Commit) }
func (t *tx) Rollback() error { return t.end(pgx.Tx.Rollback) }

func (t *tx) end(call func(pgx.Tx, context.Context) error) error {
	t.conn.waiting = nil
	if t.begun == nil {
		return nil
	}
	return call(t.begun, t.ctx)
}
