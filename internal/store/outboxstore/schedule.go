package outboxstore

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// now is the current time in the format of the column due_at. PostgreSQL can search an index for it
// only because it is a subquery: otherwise it would ask for the time again for each row.
const now = `{sqlite $0}{postgres (SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint))}` +
	`{mysql TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))}`

// Schedule writes rows to publish at a later time. It skips rows that are already scheduled, and
// returns the number of new ones.
func (s *Writer) Schedule(ctx context.Context, x dialect.Execer, at time.Time, rows []Row) (int64, error) {
	return inParts(rows, func(part []Row, size int) (int64, error) {
		return s.enclosed(ctx, x, part, func() (int64, error) { return s.insert(ctx, x, part, size, at.UnixMicro()) })
	})
}

const (
	withID  = ` WHERE event_id = $1 AND topic = $2`
	withKey = ` WHERE partition_key = $1 AND topic = $2`
)

// Recorded returns the places of the rows for whose id the caller's transaction sees an event that is not
// scheduled. The rows must have one topic. It locks nothing. It does not look for a [Derived] id:
// [DueEvents.Move] drops such a copy.
func (s *Writer) Recorded(ctx context.Context, x dialect.Execer, rows []Row) ([]int, error) {
	if s.denied.readOutbox {
		return nil, nil
	}
	return findEach(rows, func(some []Row) (int64, error) { return s.findAny(ctx, x, `seambus_outbox`, some, ``) })
}

// Scheduled is like [Writer.Recorded] for scheduled events. On MySQL it locks them, because the snapshot
// may still show one that was cancelled.
func (s *Writer) Scheduled(ctx context.Context, x dialect.Execer, rows []Row) ([]int, error) {
	if s.denied.readScheduled {
		return nil, nil
	}
	return findEach(rows, func(some []Row) (int64, error) {
		return s.enclosed(ctx, x, some, func() (int64, error) {
			return s.findAny(ctx, x, `seambus_outbox_scheduled {mysql FORCE INDEX (seambus_outbox_scheduled_event)}`, some, ` {mysql FOR UPDATE}`)
		})
	})
}

// findMost is how many ids one statement looks for. MariaDB turns a list of 1,000 into a join.
const findMost = 512

// findEach returns the places of the rows with a [Chosen] id for which find does not return zero. Most ids
// are new, so it asks for many at once. Only if one of them is found, it asks for each.
func findEach(rows []Row, find func(some []Row) (int64, error)) (places []int, _ error) {
	for from := 0; from < len(rows); from += findMost {
		part := rows[from:min(from+findMost, len(rows))]
		if some := chosen(part); len(some) > 1 {
			if n, err := find(some); err != nil {
				return nil, err
			} else if n == 0 {
				continue
			}
		}
		for i := range part {
			if part[i].Origin != Chosen {
				continue
			}
			if n, err := find(part[i : i+1]); err != nil {
				return nil, err
			} else if n > 0 {
				places = append(places, from+i)
			}
		}
	}
	return places, nil
}

func chosen(rows []Row) (some []Row) {
	for i := range rows {
		if rows[i].Origin == Chosen {
			some = append(some, rows[i])
		}
	}
	return some
}

// findAny returns zero if the table has none of the rows' ids on their topic.
func (s *Writer) findAny(ctx context.Context, x dialect.Execer, table string, rows []Row, lock string) (int64, error) {
	ids := make([]string, len(rows))
	for i := range rows {
		ids[i] = rows[i].ID
	}
	var q dialect.Query
	// The expression keeps the planner from an index that begins with the topic, and so from all its rows.
	q.Add(s.findText(table)+` WHERE {sqlite +}topic{postgres  || ''} = ? AND `, rows[0].Topic)
	q.In(`event_id`, ids)
	return s.Exec(ctx, x, q.String()+` {noscan length(event_id)} {mysql LIMIT 1}`+lock, q.Args...)
}

// findText begins a statement that reports a found row as affected, and changes nothing. The caller's
// transaction may be only an Execer, which cannot return rows.
func (s *Writer) findText(table string) string {
	if s.Name() == dialect.SQLite {
		return `UPDATE ` + table + ` SET type = type`
	}
	return `SELECT 1 {mysql INTO @found_event} FROM ` + table
}

// CancelID deletes the scheduled event of a topic with that id, and locks the id until the caller's
// transaction ends. It returns zero if there is no such event.
func (s *Writer) CancelID(ctx context.Context, x dialect.Execer, topic, id string) (int64, error) {
	if err := s.lock(ctx, x, "id", topic, id); err != nil {
		return 0, err
	}
	return s.guarded(ctx, x, []guard{aroundID(topic, id)}, func() (int64, error) {
		return s.cancel(ctx, x, `seambus_outbox_scheduled_event`, withID, id, topic)
	})
}

// CancelKey deletes the scheduled events of a topic with that key, and returns their number. It locks
// the key until the caller's transaction ends.
func (s *Writer) CancelKey(ctx context.Context, x dialect.Execer, topic, key string) (int64, error) {
	if err := s.lock(ctx, x, "key", topic, key); err != nil {
		return 0, err
	}
	return s.guarded(ctx, x, []guard{aroundKey(topic, key)}, func() (int64, error) {
		return s.cancel(ctx, x, `seambus_outbox_scheduled_key`, withKey, key, topic)
	})
}

// cancelRounds ends a cancellation even if other transactions schedule events for its key all the time.
const cancelRounds = 100

// cancel deletes scheduled events. It names the index: otherwise MySQL may read and lock all rows of a
// small table.
//
// A cancellation by key may wait here for one by id, and the reverse. PostgreSQL's DELETE does not see
// the event that the other transaction has scheduled instead, so cancel looks again.
func (s *Writer) cancel(ctx context.Context, x dialect.Execer, index, where string, args ...any) (total int64, err error) {
	for range cancelRounds {
		n, err := s.Exec(ctx, x, `DELETE {mysql e} FROM seambus_outbox_scheduled {mysql e FORCE INDEX (`+index+`)}`+where, args...)
		total += n
		if err != nil || s.Name() != dialect.Postgres {
			return total, err
		}
		if left, err := s.Exec(ctx, x, s.findText(`seambus_outbox_scheduled`)+where, args...); err != nil || left == 0 {
			return total, err
		}
	}
	return total, nil
}
