package outboxstore

import (
	"context"
	"database/sql"
	"errors"
	"math"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// A key may have millions of held rows. So all questions about held rows go through [UnpublishedRows.eachKey], which
// reads the first rows of each key and then jumps to the next key.

const (
	// firstRows is how many rows of a key are read at least. Rows are nearly in the order of their times, so
	// the oldest one is among these.
	firstRows = readPage / 2
	// longestPage keeps each statement far below its time limit.
	longestPage = 50 * readPage
)

// heldSince is the time since which a held row waits.
const heldSince = `coalesce(replayed_at, created_at)`

// keyQuery asks for sums over the first held rows of each key. Each sum costs time for each row, so a caller
// asks only for those that it needs.
type keyQuery struct {
	topic   string // empty for all topics
	failed  bool   // the failed rows too
	columns string // of a row
	sums    string // of these columns
	into    []any  // gets the sums before each call of yield
}

// text returns the query for one page.
func (q keyQuery) text() string {
	const key = `{mysql blocked_key}{postgres topic, partition_key}{sqlite topic, partition_key}`
	ofTopic := ``
	if q.topic != "" { // with = the databases would not jump to the key
		ofTopic = ` AND {mysql blocked_key < CONCAT($1, 0x01)}{postgres topic <= $1}{sqlite topic <= $1}`
	}
	return `SELECT {mysql SUBSTRING_INDEX(blocked_key, 0x00, 1), SUBSTRING(blocked_key, LOCATE(0x00, blocked_key) + 1)}
  {postgres topic, partition_key}{sqlite topic, partition_key}, count(*), ` + q.sums + `
FROM (SELECT ` + key + `, ` + q.columns + blocked + ` AND state <= {hidden $4}` + ofTopic + `
  AND {mysql blocked_key >= CONCAT($1, 0x00, $2)}{postgres (topic, partition_key, seq) > ($1, $2, $3)}{sqlite (topic, partition_key) >= ($1, $2)}
  ORDER BY ` + key + `, seq LIMIT {hidden $5}) AS page
GROUP BY ` + key + ` ORDER BY ` + key
}

// keyRows says which rows of a key [UnpublishedRows.eachKey] has read.
type keyRows struct {
	Key

	rows int64
	cut  bool // more may follow
}

// eachKey calls yield for each key with rows that q selects, until yield returns false. It reads at most one
// page of a key. Each key makes the later pages one row longer, so that thousands of keys do not need a statement
// each. yield must not run a statement.
func (s *UnpublishedRows) eachKey(ctx context.Context, q keyQuery, yield func(keyRows) bool) error {
	var k keyRows
	into := append([]any{&k.Topic, &k.Key.Key, &k.rows}, q.into...)
	text, from, after := q.text(), Key{Topic: q.topic}, int64(0)
	for limit := int64(readPage); ; {
		left, enough := limit, false
		err := s.bounded.Rows(ctx, s.db, func(rows *sql.Rows) error {
			if err := rows.Scan(into...); err != nil {
				return err
			}
			left -= k.rows
			k.cut = left == 0
			if k.cut && k.rows < firstRows { // the next page begins with this key
				from, after = k.Key, 0
				return nil
			}
			if enough = !yield(k); enough {
				return dbpool.ErrEnough
			}
			from, after = s.behind(k.Key)
			limit = min(limit+1, longestPage)
			return nil
		}, text, from.Topic, from.Key, after, last(q.failed), limit)
		if err != nil || enough || left > 0 {
			return err
		}
	}
}

// behind returns the position in the index that follows all rows of a key. Only PostgreSQL can jump to a
// number. The others sort keys by their bytes, so the next possible key is one zero byte longer.
func (s *UnpublishedRows) behind(k Key) (from Key, after int64) {
	if s.Name() == dialect.Postgres {
		return k, math.MaxInt64
	}
	return Key{k.Topic, k.Key + "\x00"}, 0
}

// BlockedKey is the first waiting row of a key.
type BlockedKey struct {
	Topic     string
	Key       string
	Seq       int64
	State     State
	Available time.Time // may be zero if the row is due; too early if a later row of the key is due before it
}

// Blocked returns the first waiting row of every key in the ranges. If failed is true, failed rows with a
// key count as waiting. Rows without a key do not block each other, and belong to all ranges. For them it
// returns one entry for each topic that may have held ones, and this entry is due.
func (s *UnpublishedRows) Blocked(ctx context.Context, ranges Mask, failed bool) (keys []BlockedKey, err error) {
	if ranges == 0 {
		return nil, nil
	}
	var first int64
	var shard int
	var firstHeld, due sql.NullInt64
	err = s.eachKey(ctx, keyQuery{
		failed:  failed,
		columns: `seq, shard, state, nullif(available_at, {none}) AS due`,
		sums: `min(seq), min(shard), min(CASE WHEN state = 1 THEN seq END),
  CASE WHEN min(seq) = min(CASE WHEN due IS NOT NULL THEN seq END) THEN {until min(due)} END`,
		into: []any{&first, &shard, &firstHeld, &due},
	}, func(k keyRows) bool {
		b := BlockedKey{Topic: k.Topic, Key: k.Key.Key, Seq: first, State: Held}
		switch {
		case b.Key == "" && !firstHeld.Valid && !k.cut, b.Key != "" && shard >= 0 && !ranges.Has(shard):
			return true
		case b.Key == "":
		case first == firstHeld.Int64:
			b.Available = inIf(due)
		default:
			b.State = Failed
		}
		keys = append(keys, b)
		return true
	})
	return keys, err
}

// Oldest returns the time since which the oldest unpublished row waits. For a replayed row this is
// the time of the replay, for a scheduled event its due time, and otherwise the time when the row
// was recorded. Failed rows do not count. The result is zero if no row waits. Of the pending rows
// the query reads the first hundred, because they are nearly in the order of their times. A replayed
// row is among these, unless a hundred older ones wait before it. The same goes for the held rows of
// each key.
func (s *UnpublishedRows) Oldest(ctx context.Context) (time.Time, error) {
	var since sql.NullInt64
	var anyBlocked int
	err := s.row(ctx, `SELECT {until min(t)}, (SELECT count(*) FROM (SELECT 1 AS one`+blocked+` LIMIT 1) AS held) FROM (
  SELECT min(t) AS t FROM (SELECT nullif(created_at, {none}) AS t`+inOrder+` AND replayed_at IS NULL ORDER BY seq LIMIT 100) AS new
  UNION ALL SELECT min(t) FROM (SELECT replayed_at AS t`+inOrder+` ORDER BY seq LIMIT 100) AS again) AS waiting`, nil, &since, &anyBlocked)
	oldest := inIf(since)
	if err == nil && anyBlocked > 0 {
		q := keyQuery{columns: heldSince + ` AS t`, sums: `{until min(t)}`, into: []any{&since}}
		err = s.earliest(ctx, q, func() { oldest = older(oldest, inIf(since)) })
	}
	_, due, dueErr := s.due.overdue(ctx)
	return older(oldest, due), errors.Join(err, dueErr)
}

// OldestOf is like [UnpublishedRows.Oldest] for the pending and held rows of a topic, and returns when the row was
// recorded. It reads the pending rows first, so it does not miss a row that a relay holds meanwhile.
func (s *UnpublishedRows) OldestOf(ctx context.Context, topic string) (time.Time, error) {
	var created sql.NullInt64
	var anyBlocked int
	err := s.row(ctx, `SELECT {micros min(t)}, (SELECT count(*) FROM (SELECT 1 AS one`+blocked+` LIMIT 1) AS held)
FROM (SELECT nullif(created_at, {none}) AS t`+inOrder+` AND topic = $1 ORDER BY seq LIMIT 100) AS pending`, []any{topic}, &created, &anyBlocked)
	oldest := dialect.Time(created.Int64)
	if err == nil && anyBlocked > 0 && topic != "" {
		q := keyQuery{topic: topic, columns: `nullif(created_at, {none}) AS t`, sums: `{micros min(t)}`, into: []any{&created}}
		err = s.earliest(ctx, q, func() { oldest = older(oldest, dialect.Time(created.Int64)) })
	}
	return oldest, err
}

// earliest calls found for the earliest time of each key. After a topic's outage each order may have a held
// key. One statement for all rows is then several times faster than an answer for each key.
func (s *UnpublishedRows) earliest(ctx context.Context, q keyQuery, found func()) error {
	keys := 0
	err := s.eachKey(ctx, q, func(keyRows) bool { found(); keys++; return keys <= surveyedKeys })
	if err != nil || keys <= surveyedKeys {
		return err
	}
	rows, args := `SELECT `+q.columns+blocked+` AND state = 1`, []any(nil)
	if q.topic != "" {
		rows, args = rows+` AND topic = $1`, []any{q.topic}
	}
	if err = s.row(ctx, `SELECT `+q.sums+` FROM (`+rows+`) AS held`, args, q.into...); err == nil {
		found()
	}
	return err
}

// older returns the earlier time. It ignores a time that is zero.
func older(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
