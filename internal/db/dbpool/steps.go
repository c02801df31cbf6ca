package dbpool

import (
	"context"
	"database/sql"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Step is a statement whose arguments do not depend on the results of earlier ones.
type Step struct {
	Text string
	Args []any
	Scan func(row Scanner) error // called for each row; may be nil

	// Large keeps a step out of the round trip of earlier ones. The server's limit for the idle time
	// begins when it has answered. So a process that froze while it wrote a long batch would keep the
	// locks of the batch's first statements.
	Large bool
}

// Scanner is a row of a result.
type Scanner interface{ Scan(into ...any) error }

// Steps runs the steps in tx, each in a round trip of its own.
func (r *Runner) Steps(ctx context.Context, tx dialect.Querier, steps ...Step) (err error) {
	for _, s := range steps {
		if s.Scan == nil {
			_, err = r.Exec(ctx, tx, s.Text, s.Args...)
		} else {
			err = r.Rows(ctx, tx, func(rows *sql.Rows) error { return s.Scan(rows) }, s.Text, s.Args...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ShortWith is [Pool.ShortOn] for a transaction that runs steps before fn. On pgx they travel with
// BEGIN, unless there is a tracer or a wrapping driver, which may not see batches.
func (r *Runner) ShortWith(ctx context.Context, c *sql.Conn, steps []Step, fn func(ctx context.Context, tx dialect.Querier) error) error {
	return r.Pool.short(ctx, c, func(ctx context.Context, c *sql.Conn) error {
		sent, err := r.beginWith(ctx, c, steps)
		if err != nil {
			return err
		}
		return r.Steps(ctx, c, steps[sent:]...)
	}, fn)
}

// beginWith begins the transaction, and returns how many steps have travelled with BEGIN.
func (r *Runner) beginWith(ctx context.Context, c *sql.Conn, steps []Step) (sent int, err error) {
	if large := slices.IndexFunc(steps, func(s Step) bool { return s.Large }); large >= 0 {
		steps = steps[:large]
	}
	if len(steps) > 0 {
		err = c.Raw(func(raw any) error {
			conn := pgxConnOf(raw)
			if conn.Conn == nil || conn.wrapped || conn.tracer() != nil {
				return nil
			}
			sent = len(steps)
			return conn.SendBatch(ctx, r.batchOf(steps)).Close()
		})
	}
	if err == nil && sent == 0 {
		err = r.Pool.begin(ctx, c)
	}
	return sent, err
}

func (r *Runner) batchOf(steps []Step) *pgx.Batch {
	b := &pgx.Batch{QueuedQueries: make([]*pgx.QueuedQuery, 0, 2+len(steps))}
	b.Queue(beginOnPostgres)
	b.Queue(r.Pool.idleText(r.Pool.Idle()))
	for _, s := range steps {
		text, args := r.bind(s.Text, s.Args)
		if queued := b.Queue(text, args...); s.Scan != nil {
			queued.Query(func(rows pgx.Rows) error {
				for rows.Next() {
					if err := s.Scan(rows); err != nil {
						return err
					}
				}
				return rows.Err()
			})
		}
	}
	return b
}
