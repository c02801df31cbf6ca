package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Inspector reads why the parked events of a subscription wait. It only reads, and each statement
// has a limit of rows.
type Inspector struct {
	db  *sql.DB
	run *dbpool.Runner
}

// NewInspector returns the inspector of the inbox in db. It runs no statement.
func NewInspector(db *sql.DB) (*Inspector, error) {
	d, err := dialect.For(db)
	if err != nil {
		return nil, err
	}
	return &Inspector{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience)}, nil
}

// PendingLane is a lane whose replay is planned or runs.
type PendingLane struct {
	// Age is for how long the lane has had parked events.
	Age time.Duration
	// Alone is true if no event waits behind the first one.
	Alone bool
	// Waiting describes the delay of the first event. It is nil if there is no delay.
	Waiting *consume.Waiting
	// Overdue is the time since the end of that delay. It is negative during the delay.
	Overdue time.Duration
}

// inPendingLane selects the events of the lane h in their order. See blocksLane for PostgreSQL.
const inPendingLane = `SELECT e.seq FROM seambus_parked e {index seambus_parked_key} WHERE
  {sqlite e.partition_key = h.partition_key AND e.grp = h.grp AND e.topic = h.topic}{mysql e.partition_key = h.partition_key AND e.grp = h.grp AND e.topic = h.topic}
  {postgres (e.partition_key, e.grp, e.topic) >= (h.partition_key, h.grp, h.topic) AND (e.partition_key, e.grp, e.topic) <= (h.partition_key, h.grp, h.topic)}
  AND e.state IN ('held', 'ready', 'applying') ORDER BY {postgres e.partition_key, e.grp, e.topic, }e.seq LIMIT 1`

// PendingLanes returns at most limit lanes, those that are due first. Lanes that wait for an
// operator or for a backfill are not among them.
func (in *Inspector) PendingLanes(ctx context.Context, sub Subscription, limit int) ([]PendingLane, error) {
	return dbpool.Collect(ctx, in.run, in.db, func(rows *sql.Rows) (l PendingLane, err error) {
		var until, now int64
		var second sql.NullInt64
		var text sql.NullString
		var revision int
		if err := rows.Scan(&until, &second, &text, &revision, &now); err != nil {
			return l, err
		}
		l.Age, l.Alone = agoOf(until), !second.Valid
		if l.Waiting, err = decodeWaiting(text, revision); l.Waiting != nil {
			l.Overdue = time.UnixMicro(now).Sub(l.Waiting.Due)
		}
		return l, err
	}, `SELECT {until h.since}, (`+inPendingLane+` OFFSET 1), p.waiting, p.revision, `+dialect.NowMicros+`
FROM (SELECT grp, topic, partition_key, since`+inReplay+` AND partition_key <> '' ORDER BY not_before LIMIT $3) h
JOIN seambus_parked p ON p.seq = (`+inPendingLane+`)`, sub.Group, sub.Topic, limit)
}

// BehindLetters counts the events of a subscription that wait behind its dead letters. It examines at
// most limit held events of the group.
func (in *Inspector) BehindLetters(ctx context.Context, sub Subscription, limit int) (n int, err error) {
	err = in.run.Row(ctx, in.db, `SELECT count(*) FROM (SELECT topic, partition_key FROM seambus_parked {index seambus_parked_groups}
  WHERE grp = $1 AND state = 'held' ORDER BY class, parked_at LIMIT $3) p
WHERE p.topic = $2 AND EXISTS (SELECT 1 FROM seambus_held h WHERE h.grp = $1 AND h.topic = $2 AND h.partition_key = p.partition_key AND h.state = 'held')`,
		sub.Group, sub.Topic, limit).Scan(&n)
	return n, err
}

func agoOf(until int64) time.Duration { return -time.Duration(until) * time.Microsecond }

// ago runs a statement that selects the time until a moment, or NULL. It returns false for NULL.
func (in *Inspector) ago(ctx context.Context, text string, args ...any) (time.Duration, bool, error) {
	var until sql.NullInt64
	err := in.run.Row(ctx, in.db, text, args...).Scan(&until)
	return agoOf(until.Int64), until.Valid, err
}

// BackfillBegan returns for how long live events have waited for a backfill or a repair. It returns
// false if they do not wait.
func (in *Inspector) BackfillBegan(ctx context.Context, sub Subscription) (time.Duration, bool, error) {
	return in.ago(ctx, `SELECT {until max(since)} FROM seambus_held WHERE grp = $1 AND topic = $2 AND partition_key = ''`, sub.Group, sub.Topic)
}

// LastOperated returns how long ago an operator last changed a subscription or one of its events. It
// returns false if the latest entries of the audit have no such change.
func (in *Inspector) LastOperated(ctx context.Context, sub Subscription) (time.Duration, bool, error) {
	return in.ago(ctx, `SELECT {until max(at)} FROM (SELECT grp, topic, action, at FROM seambus_audit ORDER BY seq DESC LIMIT $3) latest
WHERE grp = $1 AND topic = $2 AND action NOT IN ('expire', 'erase', '`+ActionSkipCopy+`', '`+actionRetire+`', '`+actionRevive+`')`,
		sub.Group, sub.Topic, dialect.RateRows)
}

// LastHandled is like [History.LastHandled] for one subscription. It searches more ids, because a busy
// group may have written all of the latest ones.
func (in *Inspector) LastHandled(ctx context.Context, sub Subscription) (time.Duration, bool, error) {
	return in.ago(ctx, `SELECT {until max(handled_at)} FROM (SELECT grp, topic, handled_at FROM seambus_inbox ORDER BY seq DESC LIMIT $3) latest
WHERE grp = $1 AND topic = $2`, sub.Group, sub.Topic, window)
}

// LargestCause returns the latest letter of the cause with the most letters, their number, and the time of
// the first. It reads the same limit letters of the group as [History.ParkedByTopic]. The number is zero if
// there are none.
func (in *Inspector) LargestCause(ctx context.Context, sub Subscription, limit int) (e consume.Example, n int, first time.Time, _ error) {
	var micros int64
	err := in.run.Rows(ctx, in.db, func(rows *sql.Rows) error { return rows.Scan(&e.Source, &e.ID, &e.Key, &e.Error, &n, &micros) },
		`SELECT p.source, p.event_id, p.partition_key, p.reason, largest.letters, largest.began FROM (SELECT max(seq) AS seq, count(*) AS letters, min(parked_at) AS began
  FROM (SELECT seq, topic, cause, parked_at, CASE WHEN cause IS NULL THEN reason END AS ungrouped FROM seambus_parked {index seambus_parked_groups}
    WHERE grp = $1 AND state = 'dead' ORDER BY class, parked_at LIMIT $3) n
  WHERE topic = $2 GROUP BY cause, ungrouped ORDER BY count(*) DESC, max(seq) DESC LIMIT 1) largest
JOIN seambus_parked p ON p.seq = largest.seq`, sub.Group, sub.Topic, limit)
	return e, n, dialect.Time(micros), err
}

// HookFailed is part of the reason of each dead letter whose hook has failed. Operators select these
// dead letters by it, so it must not change.
const HookFailed = "dead-letter hook failed"

// hookSample limits how many of a group's dead letters [Inspector.FailedHooks] reads.
const hookSample = 10 * MaxCause

// FailedHooks counts a subscription's dead letters whose hook has failed.
func (in *Inspector) FailedHooks(ctx context.Context, sub Subscription) (n int, _ error) {
	err := in.run.Rows(ctx, in.db, func(rows *sql.Rows) error { return rows.Scan(&n) },
		`SELECT count(*) FROM (SELECT topic, reason FROM seambus_parked {index seambus_parked_groups}
  WHERE grp = $1 AND state = 'dead' ORDER BY class DESC, parked_at DESC LIMIT $3) n
WHERE topic = $2 AND {postgres strpos}{sqlite instr}{mysql instr}(reason, $4) > 0`, sub.Group, sub.Topic, hookSample, HookFailed)
	return n, err
}
