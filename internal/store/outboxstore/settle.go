package outboxstore

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Marks stores what a relay has done with its rows.
type Marks struct{ run *database }

const (
	attempted = `attempts = attempts + CASE WHEN attempts < 1000000000 THEN 1 ELSE 0 END, last_attempt_at = {now}`
	block     = `{mysql , blocked_key = CONCAT(topic, 0x00, partition_key)}`
	unblock   = `{mysql , blocked_key = NULL}`

	// inLease is a condition: the row is in a range that the relay still holds. Its parameter $1
	// comes from fenced.
	inLease = ` AND shard >= 0 AND (({server $1}{sqlite (SELECT sum(1 << range_id) FROM seambus_outbox_leases WHERE token = $1 AND owner <> '')} + 0)
  >> (shard >> 6)) & 1 = 1`
	leased = inLease + ` {all}`

	markText = `UPDATE seambus_outbox ` + byNumber + ` SET state = 3, published_at = {now}, ` + attempted + `, error_class = '', last_error = ''` + unblock + `
WHERE seq {in $2} {noscan seq} AND state IN (0, 1)` + leased
)

// fenced runs fn in a transaction. Until it commits, no other relay can claim the ranges that are
// held under token. So either the ranges' next owner sees the changes of fn, or fn changes nothing.
// The argument fence of fn is the parameter $1 of the condition leased. On a server, fenced does
// not call fn if no range is held under token, or if another server answers than the one of the
// [Claim]. That one may have given the same numbers to other rows. A server of zero allows all.
func (s *Marks) fenced(ctx context.Context, token, server int64, fn func(ctx context.Context, tx dialect.Querier, fence int64) error) error {
	return s.run.leasing.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		if !s.run.Shared() { // SQLite has one writer at a time, so each statement checks the token itself
			return fn(ctx, tx, token)
		}
		ranges, err := dbpool.Collect(ctx, s.run.Runner, tx, dbpool.Column[int], `SELECT range_id FROM seambus_outbox_leases
WHERE token = $1 AND owner <> '' AND $2 IN (0, `+dialect.ServerID+`) ORDER BY range_id {postgres FOR SHARE}{mysql LOCK IN SHARE MODE}`, token, server)
		if err != nil || ranges == nil {
			return err
		}
		var covered Mask
		for _, r := range ranges {
			covered |= 1 << r
		}
		return fn(ctx, tx, int64(covered))
	})
}

// change runs a statement on rows that were read under a token.
func (s *Marks) change(ctx context.Context, token, server int64, text string, seqs []int64) (n int64, err error) {
	if !s.run.Shared() {
		return s.run.Exec(ctx, s.run.db, text, token, dialect.List(seqs))
	}
	err = s.fenced(ctx, token, server, func(ctx context.Context, tx dialect.Querier, fence int64) error {
		n, err = s.run.Exec(ctx, tx, text, fence, dialect.List(seqs))
		return err
	})
	return n, err
}

// Adopt fills in the columns that other programs leave empty: shard, source and, on SQLite, the
// time. It also stores the metadata, unless an erasure has replaced them meanwhile.
func (s *Marks) Adopt(ctx context.Context, rows []*Row) error {
	return s.run.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		for _, r := range rows {
			_, err := s.run.Exec(ctx, tx, `UPDATE seambus_outbox SET shard = $1, source = $2, metadata = CASE WHEN state = 0 THEN $4 ELSE metadata END
{sqlite , created_at = min(coalesce(nullif(created_at, 0), $0), $0)}
WHERE seq = $3 AND shard < 0 {all}`, r.Shard, r.Source, r.Seq, r.Metadata)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// Mark marks rows as published, and returns the number of changed rows. If remove is true, it
// deletes them instead. On SQLite it then keeps the newest row, because SQLite would use its number
// again.
func (s *Marks) Mark(ctx context.Context, token, server int64, seqs []int64, remove bool) (n int64, err error) {
	switch {
	case !remove:
		return s.markWith(ctx, token, server, markText, seqs)
	case s.run.Shared():
		return s.markWith(ctx, token, server, s.run.deleteText(`seambus_outbox`, `$2`)+` AND state IN (0, 1)`+inLease, seqs)
	}
	err = s.fenced(ctx, token, server, func(ctx context.Context, tx dialect.Querier, fence int64) error {
		if n, err = s.run.Exec(ctx, tx, markText, fence, dialect.List(seqs)); err == nil {
			_, err = s.run.Exec(ctx, tx, `DELETE FROM seambus_outbox WHERE seq {in $1} AND state = 3`+notNewest, dialect.List(seqs))
		}
		return err
	})
	return n, err
}

// lockedRanges is what [Marks.fenced] reads and locks, as a subquery for PostgreSQL.
const lockedRanges = `(SELECT sum(1 << range_id) FROM (SELECT range_id FROM seambus_outbox_leases
  WHERE token = $1 AND owner <> '' AND $3 IN (0, ` + dialect.ServerID + `) ORDER BY range_id FOR SHARE) AS held)`

// markWith is [Marks.change] in one round trip instead of four, on PostgreSQL. A statement that
// commits by itself may reach the server long after its caller has given up. It must not mark a row
// that an operator has replayed meanwhile, so replayed rows are marked in a transaction. So are all rows
// if the database has a raised isolation level, at which the statement could fail users' transactions.
func (s *Marks) markWith(ctx context.Context, token, server int64, text string, seqs []int64) (n int64, err error) {
	if s.run.Name() == dialect.Postgres {
		alone := strings.Replace(text, `{server $1}`, lockedRanges, 1) +
			` AND generation = 0 AND current_setting('transaction_isolation') = 'read committed'`
		err = s.run.bounded.Pool.Conn(ctx, func(ctx context.Context, c *sql.Conn) error {
			n, err = s.run.Exec(ctx, c, alone, token, dialect.List(seqs), server)
			return err
		})
		if err != nil || n == int64(len(seqs)) {
			return n, err
		}
	}
	more, err := s.change(ctx, token, server, text, seqs)
	return n + more, err
}

// Hold changes pending rows to held.
func (s *Marks) Hold(ctx context.Context, token, server int64, seqs []int64) error {
	_, err := s.change(ctx, token, server, `UPDATE seambus_outbox `+byNumber+` SET state = 1`+block+` WHERE seq {in $2} AND state = 0`+leased, seqs)
	return err
}

// Failure is a failed attempt to publish a row.
type Failure struct {
	Seq   int64
	State State // Held or Failed
	Retry time.Time
	Class string
	Text  string
}

// Fail stores failed attempts.
func (s *Marks) Fail(ctx context.Context, token, server int64, failures []Failure) error {
	failures = slices.SortedFunc(slices.Values(failures), func(a, b Failure) int { return int(a.Seq - b.Seq) }) // a fixed order prevents deadlocks
	return s.fenced(ctx, token, server, func(ctx context.Context, tx dialect.Querier, fence int64) error {
		for _, f := range failures {
			_, err := s.run.Exec(ctx, tx, `UPDATE seambus_outbox SET state = $3, available_at = {later $4}, `+attempted+`, error_class = $5, last_error = $6`+block+`
WHERE seq = $2 AND state IN (0, 1)`+leased, fence, f.Seq, int64(f.State), until(f.Retry), f.Class, f.Text)
			if err != nil {
				return err
			}
		}
		return nil
	})
}
