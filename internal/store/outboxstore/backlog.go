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
	q.Add(`SELECT ` + columns + inOrder + ` AND ` + inRanges)
	if e.Topic != "" {
		q.Add(` AND topic <> ?`, e.Topic)
	}
	for _, k := range e.Keys {
		q.Add(` AND NOT (partition_key = ? AND topic = ?)`, k.Key, k.Topic)
	}
	return q
}

// LastPendingExcept returns the highest number of a pending row in the ranges that e does not name, or zero.
func (s *UnpublishedRows) LastPendingExcept(ctx context.Context, ranges Mask, e Except) (seq int64, err error) {
	q := e.query(`seq`, ranges)
	text, args := s.topics.after(inRanges, q.String()+` ORDER BY seq DESC LIMIT 1`, q.Args)
	err = s.row(ctx, text, args, &seq)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	return seq, err
}

// PendingExcept is like [UnpublishedRows.Pending] from the lowest number, without the rows that e names.
func (s *UnpublishedRows) PendingExcept(ctx context.Context, ranges Mask, e Except, limit int, yield func(*Row) bool) error {
	q := e.query(columns, ranges)
	q.Add(` ORDER BY seq LIMIT ?`, limit)
	text, args := s.topics.after(inRanges, q.String(), q.Args)
	_, err := s.read(ctx, yield, text, args...)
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
	first    waiting // the held row with the lowest number
	complete bool
}

// waiting is a pending or held row.
type waiting struct {
	Key

	seq   int64
	since sql.NullInt64
	held  bool
}

// surveyedKey describes the first rows of a key. A row is failing if it has failed, or waits for its start time.
type surveyedKey struct {
	keyRows

	first             waiting // of the held rows
	held, failingHeld int64
	last, lastFailing int64 // numbers of rows
}

// survey counts at most about most rows of each key.
func (s *UnpublishedRows) survey(ctx context.Context, most int) (v survey, err error) {
	var keys []surveyedKey
	var k surveyedKey
	err = s.eachKey(ctx, keyQuery{
		failed: true,
		columns: `seq, state, ` + heldSince + ` AS t,
  CASE WHEN state = 2 OR error_class <> '' OR available_at > {now} THEN 1 ELSE 0 END AS failing`,
		sums: `coalesce(min(CASE WHEN state = 1 THEN seq END), 0), {until min(CASE WHEN state = 1 THEN t END)},
  count(CASE WHEN state = 1 THEN 1 END), count(CASE WHEN state = 1 AND failing = 1 THEN 1 END), max(seq), max(seq * failing)`,
		into: []any{&k.first.seq, &k.first.since, &k.held, &k.failingHeld, &k.last, &k.lastFailing},
	}, func(read keyRows) bool {
		k.keyRows, k.first.Key, k.first.held = read, read.Key, true
		keys = append(keys, k)
		return len(keys) <= surveyedKeys
	})
	if err != nil || len(keys) > surveyedKeys {
		return v, err
	}
	for _, k := range keys {
		var later, laterHeld int64
		if k.cut {
			err = s.row(ctx, `SELECT count(*), count(CASE WHEN state = 1 THEN 1 END) FROM (SELECT state`+blocked+ofKey+` AND seq > $3`+onePage+`) AS later`,
				[]any{k.Topic, k.Key.Key, k.last, most}, &later, &laterHeld)
		}
		if err != nil || laterHeld == 0 && later == int64(most) { // held rows may follow these failed ones
			return v, err
		}
		held, failing := k.held+laterHeld, k.failingHeld
		switch {
		case k.Key.Key != "" && k.lastFailing > 0:
			failing = held
		case k.lastFailing == k.last: // rows without a key fail one by one, and the later ones are like the last
			failing += laterHeld
		}
		v.backlog, v.failing, v.failed = v.backlog+held-failing, v.failing+failing, v.failed+k.rows+later-held
		if k.held > 0 && (v.first.seq == 0 || k.first.seq < v.first.seq) {
			v.first = k.first
		}
	}
	v.complete = true
	return v, nil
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
func (s *UnpublishedRows) OnlyBacklogs(ctx context.Context, d time.Duration) (bool, error) {
	late := time.Now().Add(-d)
	if _, due, err := s.due.overdue(ctx); err != nil || !due.IsZero() && due.Before(late) {
		return false, err
	}
	v, err := s.survey(ctx, 1)
	if err != nil || !v.complete || v.failing > 0 {
		return false, err
	}
	firsts, err := collect(ctx, s.database, func(rows *sql.Rows) (w waiting, err error) {
		err = rows.Scan(&w.Topic, &w.Key.Key, &w.seq, &w.since)
		return w, err
	}, `SELECT topic, partition_key, seq, {until `+heldSince+`}`+inOrder+` ORDER BY seq LIMIT 1`)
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
