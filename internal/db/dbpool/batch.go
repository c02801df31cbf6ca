package dbpool

import (
	"context"
	"database/sql"

	"github.com/jackc/pgx/v5"
)

// SendsBatches reports whether the pool's driver supports [Runner.ExecBatch]. Only that of package
// pgxpipe does.
func (p *Pool) SendsBatches(ctx context.Context) (sends bool, err error) {
	err = p.Conn(ctx, func(_ context.Context, c *sql.Conn) error {
		return c.Raw(func(raw any) error {
			_, sends = raw.(lateBeginner)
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

// ExecBatch runs statements one after the other, in one round trip. It returns how many rows they
// have changed or returned together. See [Pool.SendsBatches].
func (r *Runner) ExecBatch(ctx context.Context, tx *sql.Tx, calls ...Call) (rows int64, err error) {
	queries := make([]pgx.QueuedQuery, len(calls))
	for i, c := range calls {
		queries[i] = pgx.QueuedQuery{SQL: r.statement(c.Text).Text, Arguments: c.Args}
	}
	err = r.Pool.Do(ctx, func(ctx context.Context) error {
		rows, err = Changed(tx.ExecContext(ctx, "", queries))
		return err
	})
	return rows, err
}
