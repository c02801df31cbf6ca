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

// Queued is a parked event that will reach its handler.
type Queued struct {
	Sequence        int64
	Topic, Lane, ID string
	// Waited is the time since the event was parked.
	Waited time.Duration
	// Held is true if the event was parked behind another one, and has had no attempt. Redriven is true
	// if it was a dead letter.
	Held, Redriven bool
	// Tried is the time since the first attempt. It is very long if the event has had none.
	Tried time.Duration
}

// Queued returns the events of a group that are held or wait for their replay, in their order.
func (s *QueueReader) Queued(ctx context.Context, group string) ([]Queued, error) {
	all, err := dbpool.Collect(ctx, s.run.Within(dbpool.LongPatience), s.db, func(rows *sql.Rows) (q Queued, err error) {
		var state State
		var revision int
		var parked, first, now int64
		err = rows.Scan(&q.Sequence, &q.Topic, &q.Lane, &q.ID, &state, &revision, &parked, &first, &now)
		q.Waited, q.Tried = time.Duration(now-parked)*time.Microsecond, time.Duration(now-first)*time.Microsecond
		q.Held, q.Redriven = state == StateHeld, revision > 0
		return q, err
	}, `SELECT seq, topic, partition_key, event_id, state, revision, parked_at, coalesce(first_attempt, 0), `+dialect.NowMicros+`
FROM seambus_parked {index seambus_parked_groups} WHERE grp = $1 AND `+Replay.allowed(), group)
	// With ORDER BY the database might choose an index that also has the dead letters.
	slices.SortFunc(all, func(a, b Queued) int { return cmp.Compare(a.Sequence, b.Sequence) })
	return all, err
}

// HeldLanes returns the lanes of a group that wait for an operator, or for the end of a backfill.
func (s *QueueReader) HeldLanes(ctx context.Context, group string) (held map[Lane]bool, _ error) {
	held = make(map[Lane]bool)
	return held, s.run.Within(dbpool.LongPatience).Rows(ctx, s.db, func(rows *sql.Rows) error {
		l := Lane{Group: group}
		err := rows.Scan(&l.Topic, &l.Key)
		held[l] = true
		return err
	}, `SELECT topic, partition_key FROM seambus_held WHERE grp = $1 AND state = 'held'`, group)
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
