package outboxstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// Key is a partition key of a topic. The empty key stands for the topic's rows without a key.
type Key struct{ Topic, Key string }

// Except names the pending rows that a query passes: those of a topic, and those of some keys.
type Except struct {
	Topic string
	Keys  []Key
}

func (e Except) query(columns string, ranges Mask) *dialect.Query {
	q := &dialect.Query{Args: []any{int64(ranges)}}
	q.Add(`SELECT ` + columns + fromFirst + ` AND ` + inRanges)
	if e.Topic != "" {
		q.Add(` AND topic <> ?`, e.Topic)
	}
	for _, k := range e.Keys {
		q.Add(` AND NOT (partition_key = ? AND topic = ?)`, k.Key, k.Topic)
	}
	return q
}

// LastPendingExcept returns the highest number of a pending row in the ranges that e does not name, or zero.
func (s *Store) LastPendingExcept(ctx context.Context, ranges Mask, e Except) (seq int64, err error) {
	q := e.query(`seq`, ranges)
	err = s.row(ctx, q.String()+` ORDER BY seq DESC LIMIT 1`, q.Args, &seq)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	return seq, err
}

// PendingExcept is like [Store.Pending] from the lowest number, without the rows that e names.
func (s *Store) PendingExcept(ctx context.Context, ranges Mask, e Except, limit int, yield func(*Row) bool) error {
	q := e.query(columns, ranges)
	q.Add(` ORDER BY seq LIMIT ?`, limit)
	_, err := s.read(ctx, yield, q.String(), q.Args...)
	return err
}

// A relay also holds rows that only wait behind the backlog of their key. The counts of [Depth] call
// them pending, because nothing has failed. There may be millions, so a survey reads only the first rows
// of each key. It gives up after surveyedKeys keys: a relay holds the backlogs of far fewer.
const surveyedKeys = 1000

// survey describes the held and the failed rows.
type survey struct {
	backlog  int64 // held rows that wait behind no failure
	failing  int64 // all other held rows
	failed   int64
	oldest   time.Time // see [Store.Oldest]
	first    surveyed  // the held row with the lowest number
	complete bool
}

// surveyed is a held or failed row.
type surveyed struct {
	Key

	seq     int64
	held    bool
	failing bool // it has failed, or waits for its start time
	since   sql.NullInt64
}

const heldSince = `coalesce(replayed_at, created_at)`

// survey counts at most about most rows of each key.
func (s *Store) survey(ctx context.Context, most int) (v survey, err error) {
	var last surveyed
	for keys := 0; keys <= surveyedKeys; {
		page, err := collect(ctx, s, scanSurveyed, `SELECT topic, partition_key, seq, state,
  CASE WHEN state = 2 OR error_class <> '' OR available_at > {now} THEN 1 ELSE 0 END, {until `+heldSince+`}`+blocked+`
AND {mysql blocked_key > CONCAT($1, 0x00, $2)}{postgres (topic, partition_key) > ($1, $2)}{sqlite (topic, partition_key) > ($1, $2)}
ORDER BY {mysql blocked_key}{postgres topic, partition_key}{sqlite topic, partition_key}, seq LIMIT $3`, last.Topic, last.Key.Key, readPage)
		if err != nil {
			return v, err
		}
		for _, row := range page {
			if row.Key != last.Key {
				keys++
			} else if row.Key.Key != "" {
				row.failing = row.failing || last.failing
			}
			v.addRow(row)
			last = row
		}
		if v.complete = len(page) < readPage; v.complete {
			break
		}
		var n, held int64
		var since sql.NullInt64
		err = s.row(ctx, `SELECT count(*), count(CASE WHEN state = 1 THEN 1 END), {until min(CASE WHEN state = 1 THEN t END)}
FROM (SELECT state, `+heldSince+` AS t`+blocked+ofKey+` AND seq > $3 ORDER BY seq LIMIT $4) AS later`,
			[]any{last.Topic, last.Key.Key, last.seq, most}, &n, &held, &since)
		if err != nil {
			return v, err
		}
		v.add(held, last.failing, since)
		v.failed += n - held
		if held == 0 && n == int64(most) { // held rows may follow these failed ones
			break
		}
	}
	return v, nil
}

func scanSurveyed(rows *sql.Rows) (r surveyed, err error) {
	var state State
	var failing int
	err = rows.Scan(&r.Topic, &r.Key.Key, &r.seq, &state, &failing, &r.since)
	r.held, r.failing = state == Held, failing == 1
	return r, err
}

func (v *survey) addRow(row surveyed) {
	if !row.held {
		v.failed++
		return
	}
	v.add(1, row.failing, row.since)
	if v.first.seq == 0 || row.seq < v.first.seq {
		v.first = row
	}
}

func (v *survey) add(n int64, failing bool, since sql.NullInt64) {
	if failing {
		v.failing += n
	} else {
		v.backlog += n
	}
	v.oldest = older(v.oldest, inIf(since))
}

// A key is busy if it has busyRows of the busySpan rows from its first waiting one. The row before that one
// is at most nearRows away.
const (
	busyRows = 32
	busySpan = 1000
	nearRows = 10_000
)

// OnlyBacklogs reports whether the rows that have waited for longer than d only wait behind their busy keys.
// It looks at the first pending and the first held row: the row before each one must have been published
// within d. If published rows are deleted at once, it returns false.
func (s *Store) OnlyBacklogs(ctx context.Context, d time.Duration) (bool, error) {
	late := time.Now().Add(-d)
	if _, due, err := s.overdue(ctx); err != nil || !due.IsZero() && due.Before(late) {
		return false, err
	}
	v, err := s.survey(ctx, 1)
	if err != nil || !v.complete || v.failing > 0 {
		return false, err
	}
	firsts, err := collect(ctx, s, scanSurveyed, `SELECT topic, partition_key, seq, state, 0, {until `+heldSince+`}`+fromFirst+` ORDER BY seq LIMIT 1`)
	if err != nil {
		return false, err
	}
	found := false
	for _, row := range append(firsts, v.first) {
		if row.seq == 0 || inIf(row.since).After(late) {
			continue
		}
		const sameKey = ` FROM seambus_outbox ` + byNumber + ` WHERE topic = $1 AND partition_key = $2`
		var rows int
		var published sql.NullInt64
		err := s.row(ctx, `SELECT (SELECT count(*)`+sameKey+` AND seq >= $3 AND seq < $4),
  (SELECT {until published_at}`+sameKey+` AND seq < $3 AND seq >= $5 ORDER BY seq DESC LIMIT 1)`,
			[]any{row.Topic, row.Key.Key, row.seq, row.seq + busySpan, row.seq - nearRows}, &rows, &published)
		if err != nil || rows < busyRows && !row.held || !inIf(published).After(late) {
			return false, err
		}
		found = true
	}
	return found, nil
}

// older returns the earlier time. It ignores a time that is zero.
func older(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
