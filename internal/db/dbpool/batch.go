package dbpool

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/pgxpipe"
)

// SendsBatches reports whether the pool's driver supports [Runner.ExecBatch], which requires a
// [pgxpipe.Pipe].
func (p *Pool) SendsBatches(ctx context.Context) (sends bool, err error) {
	err = p.Conn(ctx, func(_ context.Context, c *sql.Conn) error {
		return c.Raw(func(raw any) error {
			conn := pgxConnOf(raw)
			sends = conn.Conn != nil && !conn.wrapped && pgxpipe.Enabled(conn.Conn)
			return nil
		})
	})
	return sends, err
}

// Call is a statement with its arguments.
type Call struct {
	Text string
	Args []any
}

// ExecBatch runs two statements, one after the other, in one round trip. It returns how many rows they
// have changed or returned together. See [Pool.SendsBatches].
func (r *Runner) ExecBatch(ctx context.Context, tx *sql.Tx, first, second Call) (rows int64, err error) {
	b := &batch{first: Call{r.Text(first.Text), first.Args}, args: second.Args}
	err = r.Pool.Do(ctx, func(ctx context.Context) error {
		rows, err = Changed(tx.ExecContext(ctx, r.Text(second.Text), b))
		return err
	})
	return rows + b.rows, err
}

// batch is the only argument of the second statement. A [pgx.QueryRewriter] is the only way to reach
// the pgx connection of a [sql.Tx].
type batch struct {
	first Call
	rows  int64 // of first
	args  []any // of the second statement
}

// RewriteQuery implements [pgx.QueryRewriter].
func (b *batch) RewriteQuery(ctx context.Context, conn *pgx.Conn, text string, _ []any) (string, []any, error) {
	first := pgxpipe.Statement{Text: b.first.Text, Args: b.first.Args, Done: func(rows int64, _ error) { b.rows = rows }}
	return text, b.args, pgxpipe.Exec(ctx, conn, first)
}
