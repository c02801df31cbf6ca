package inboxstore

import (
	"context"
	"database/sql"
	"math"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Bound limits f to the events that match it now, and returns false if there are none. A highest sequence
// would not be enough: a held event keeps its sequence when it becomes a dead letter. Bound does not change a
// filter that has Only.
func (s *Lists) Bound(ctx context.Context, f *Filter) (some bool, _ error) {
	if f.Only != nil {
		return true, nil
	}
	q, err := s.inTimeRange(ctx, "seq", *f, 0, math.MaxInt32)
	if err != nil {
		return false, err
	}
	all, err := dbpool.Collect(ctx, s.run.slow, s.run.db, dbpool.Column[int64], q.String(), q.Args...)
	f.Only = &all
	return len(all) > 0, err
}

// inTimeRange is [Lists.bySequence]. If f has Since, the query reads only the sequences from the first
// to the last event of the time range.
func (s *Lists) inTimeRange(ctx context.Context, columns string, f Filter, after int64, limit int) (*dialect.Query, error) {
	if f.Only != nil || f.Since.IsZero() {
		return s.bySequence(ctx, columns, &f, after, limit)
	}
	// "+ 0" prevents the planner from scanning the primary key for the first row of that time.
	q := new(dialect.Query)
	q.Add(`SELECT coalesce(min(seq + 0), 0), coalesce(max(seq + 0), -1) FROM seambus_parked {index seambus_parked_time} WHERE parked_at >= ?`,
		dialect.Micros(f.Since))
	if !f.Until.IsZero() {
		q.Add(` AND parked_at < ?`, dialect.Micros(f.Until))
	}
	var first, last int64
	if err := s.run.slow.Row(ctx, s.run.db, q.String(), q.Args...).Scan(&first, &last); err != nil {
		return nil, err
	}
	if f.Last == 0 || f.Last > last {
		f.Last = last
	}
	return s.bySequence(ctx, columns, &f, max(after, first-1), limit)
}

// Brief is what a summary needs of a parked event.
type Brief struct {
	Subscription

	Sequence                    int64
	Reason, Cause, StaleVersion string
	Time                        time.Time
}

// Scan calls fn for each event that [Lists.List] would return.
func (s *Lists) Scan(ctx context.Context, f *Filter, after int64, limit int, fn func(*Brief)) error {
	q, err := s.inTimeRange(ctx, "seq, grp, topic, reason, coalesce(cause, ''), stale_version, parked_at", *f, after, limit)
	if err != nil {
		return err
	}
	var b Brief
	return s.run.slow.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var at int64
		if err := rows.Scan(&b.Sequence, &b.Group, &b.Topic, &b.Reason, &b.Cause, &b.StaleVersion, &at); err != nil {
			return err
		}
		b.Time = dialect.Time(at)
		fn(&b)
		return nil
	}, q.String(), q.Args...)
}

// Behind calls fn for each of these letters that holds its lane, with the number of later events that wait
// there. It leaves out letters for which no event waits.
func (s *Lists) Behind(ctx context.Context, letters []int64, fn func(letter int64, l Lane, waiting int)) error {
	return s.run.slow.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var letter int64
		var l Lane
		var waiting int
		if err := rows.Scan(&letter, &l.Group, &l.Topic, &l.Key, &waiting); err != nil {
			return err
		}
		fn(letter, l, waiting)
		return nil
	}, `SELECT p.seq, p.grp, p.topic, p.partition_key, count(*)`+blockedEvents+` GROUP BY p.seq, p.grp, p.topic, p.partition_key`, dialect.List(letters))
}

// blockedEvents joins the dead letters p with the events w that they block.
const blockedEvents = ` FROM seambus_parked p {sqlite CROSS} JOIN seambus_parked w {index seambus_parked_key}
  ON w.partition_key = p.partition_key AND w.grp = p.grp AND w.topic = p.topic AND w.seq > p.seq
WHERE p.seq {in $1} AND p.holds = 1 AND w.state IN ` + waitingStates

// Blocked calls fn with the sequence numbers of each of these dead letters and each event that it blocks.
func (s *Lists) Blocked(ctx context.Context, deadLetters []int64, fn func(deadLetter, blocked int64)) error {
	return s.run.slow.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var deadLetter, blocked int64
		if err := rows.Scan(&deadLetter, &blocked); err != nil {
			return err
		}
		fn(deadLetter, blocked)
		return nil
	}, `SELECT p.seq, w.seq`+blockedEvents, dialect.List(deadLetters))
}
