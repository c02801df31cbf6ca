package outboxstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Sweeper deletes old rows, and stores the retentions that decide which rows are old.
type Sweeper struct{ run *database }

// notNewest excludes the newest row on SQLite, because SQLite would use its number again.
const notNewest = `{sqlite  AND seq < (SELECT max(seq) FROM seambus_outbox)}`

// Swept is the result of one batch of a sweep.
type Swept struct {
	Next    int64     // the next batch starts after this sequence number
	Deleted int64     // rows
	Young   time.Time // when the first row that is too young was published; zero if no row is too young
	More    bool      // there may be more rows to check
	Locked  bool      // another sweep runs, so nothing was deleted
}

// Sweep checks the limit rows after a sequence number, and deletes those that were published or
// discarded before a time. It reads first, and writes only if there is something to delete: most
// batches have nothing. The DELETE checks the conditions again. Sweep does nothing while another
// sweep runs.
func (s *Sweeper) Sweep(ctx context.Context, after int64, before time.Time, limit int) (w Swept, err error) {
	var count, old int64
	var young sql.NullInt64
	age := max(time.Since(before), 0).Microseconds()
	err = s.run.row(ctx, `SELECT coalesce(max(seq), 0), count(*), {until min(young)}, coalesce(sum(old), 0) FROM (
  SELECT seq, CASE WHEN state >= 3 AND published_at >= {ago $1} THEN published_at END AS young,
    CASE WHEN state >= 3 AND published_at < {ago $1} THEN 1 ELSE 0 END AS old
  FROM seambus_outbox `+byNumber+` WHERE seq > $2 ORDER BY seq LIMIT $3) AS part`, []any{age, after, limit}, &w.Next, &count, &young, &old)
	w.Young, w.More = inIf(young), count == int64(limit)
	if err != nil || old == 0 {
		return w, err
	}
	err = s.run.tx(ctx, func(ctx context.Context, tx dialect.Querier) (err error) {
		if s.run.Shared() {
			var name string
			err = s.run.Row(ctx, tx, `SELECT name FROM seambus_outbox_locks WHERE name = 'sweep' FOR UPDATE SKIP LOCKED`).Scan(&name)
		}
		if errors.Is(err, sql.ErrNoRows) {
			w = Swept{Locked: true}
			return nil
		}
		if err == nil {
			w.Deleted, err = s.run.Exec(ctx, tx, `DELETE FROM seambus_outbox
WHERE seq > $1 AND seq <= $2 AND state + 0 >= 3 AND published_at < {ago $3}`+notNewest+` {all}`, after, w.Next, age)
		}
		return err
	})
	return w, err
}

// SweepLocks deletes at most limit rows of locks that were not used for a time, and returns their
// number. It skips locks that a transaction holds.
func (s *Sweeper) SweepLocks(ctx context.Context, unused time.Duration, limit int) (n int64, err error) {
	if !s.run.Shared() {
		return 0, nil
	}
	err = s.run.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		seqs, err := dbpool.Collect(ctx, s.run.Runner, tx, dbpool.Column[int64], `SELECT seq FROM seambus_outbox_scheduled {index seambus_outbox_scheduled_due}
WHERE due_at > `+never+` AND due_at < `+never+` + `+now+` - $1 AND seq < 0 ORDER BY due_at LIMIT $2 FOR UPDATE SKIP LOCKED`, unused.Microseconds(), limit)
		if err == nil && seqs != nil {
			n, err = s.run.Exec(ctx, tx, s.run.deleteText(`seambus_outbox_scheduled`, `$1`), dialect.List(seqs))
		}
		return err
	})
	return n, err
}
