package inboxstore

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// QueueReader tells a saga which events its group has not finished.
type QueueReader struct {
	db  *sql.DB
	run *dbpool.Runner
}

// NewQueueReader returns the reader for db. It sends no request.
func NewQueueReader(db *sql.DB, d dialect.Dialect) *QueueReader {
	return &QueueReader{db: db, run: dbpool.NewRunner(db, d, dialect.DefaultPrefix).Within(dbpool.Patience)}
}

// Queued is a parked event that has a place in its lane.
type Queued struct {
	Sequence        int64
	Topic, Lane, ID string
	// Waited is the time since the event was parked.
	Waited time.Duration
	// Dead is true for a dead letter. Redriven is true if the event was one.
	Dead, Redriven bool
	// Tried is the time since the first counted attempt, or zero.
	Tried time.Duration
	// Block is nil unless the event waits for a dead letter in another lane.
	Block *Block
}

const queuedColumns = `p.seq, p.topic, p.partition_key, p.event_id, p.state, p.revision, p.parked_at, p.first_attempt,
  CASE WHEN p.` + hasBlock + ` THEN p.waiting END, ` + dialect.NowMicros

// Queued returns the events of a group that are held, wait for their replay, or hold a key as dead letters, in
// their order. It finds the letters through their lanes, because a group may have many that hold nothing. One
// statement reads all, so it misses no event whose state changes meanwhile.
func (s *QueueReader) Queued(ctx context.Context, group string) ([]Queued, error) {
	all, err := dbpool.Collect(ctx, s.run.Within(dbpool.LongPatience), s.db, func(rows *sql.Rows) (q Queued, err error) {
		var state State
		var revision int
		var parked, now int64
		var first sql.NullInt64
		var waiting sql.NullString
		err = rows.Scan(&q.Sequence, &q.Topic, &q.Lane, &q.ID, &state, &revision, &parked, &first, &waiting, &now)
		q.Waited, q.Tried = time.Duration(now-parked)*time.Microsecond, time.Duration(now-cmp.Or(first.Int64, now))*time.Microsecond
		q.Dead, q.Redriven, q.Block = state == StateDead, revision > 0, decodeBlock(waiting, revision)
		return q, err
	}, `SELECT `+queuedColumns+` FROM seambus_parked p {index seambus_parked_groups} WHERE grp = $1 AND `+Replay.allowed()+`
UNION ALL SELECT `+queuedColumns+` FROM seambus_held h {sqlite CROSS JOIN}{postgres JOIN}{mysql STRAIGHT_JOIN} seambus_parked p {index seambus_parked_key}
  ON p.partition_key = h.partition_key AND p.grp = h.grp AND p.topic = h.topic WHERE h.grp = $1 AND p.state = 'dead' AND p.holds = 1`, group)
	// With ORDER BY the database might choose an index that has all dead letters.
	slices.SortFunc(all, func(a, b Queued) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return all, err
}

// BySequences returns those of the parked events that still exist and can be read.
func (s *QueueReader) BySequences(ctx context.Context, sequences []int64) (all []Parked, _ error) {
	err := s.run.Rows(ctx, s.db, func(rows *sql.Rows) error {
		if p, err := scanParked(rows); err == nil {
			all = append(all, p)
		}
		return nil
	}, `SELECT `+parkedColumns+` FROM seambus_parked WHERE seq {in $1}`, dialect.List(sequences))
	return all, err
}

// AwaitsPast reports whether a backfill or a repair still adds events for the group on this topic.
func (s *QueueReader) AwaitsPast(ctx context.Context, group, topic string) (awaits bool, err error) {
	err = s.run.Row(ctx, s.db, `SELECT EXISTS (SELECT 1 FROM seambus_held WHERE `+ofLane+`)`, group, topic, everyKey).Scan(&awaits)
	return awaits, err
}

// Taken returns those of the ids that the group has handled or parked.
func (s *QueueReader) Taken(ctx context.Context, group, topic, source string, ids []string) (taken []string, _ error) {
	for _, table := range []string{"seambus_inbox", "seambus_parked"} {
		q := new(dialect.Query)
		q.Add(`SELECT event_id FROM `+table+` WHERE grp = ? AND source = ? AND topic = ? AND `, group, source, topic)
		q.In(`event_id`, ids)
		found, err := dbpool.Collect(ctx, s.run, s.db, dbpool.Column[string], q.String(), q.Args...)
		if err != nil {
			return nil, err
		}
		taken = append(taken, found...)
	}
	return taken, nil
}
