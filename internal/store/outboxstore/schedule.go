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
func (s *Writer) Schedule(ctx context.Context, x dialect.Execer, at time.Time, rows []Row) (total int64, err error) {
	for i := range rows {
		n, err := s.enclosed(ctx, x, &rows[i], func() (int64, error) {
			return s.Exec(ctx, x, `INSERT INTO seambus_outbox_scheduled (`+inserted+`, due_at{sqlite , created_at})
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12{sqlite , $0}) ON CONFLICT (event_id, topic) DO NOTHING`,
				append(insertArgs(rows[i:i+1]), at.UnixMicro())...)
		})
		if err != nil {
			return total, err
		}
		total += n
	}
	return total, nil
}

const (
	withID  = ` WHERE event_id = $1 AND topic = $2`
	withKey = ` WHERE partition_key = $1 AND topic = $2`
)

// IsRecorded reports whether the caller's transaction sees a row with the id and topic of r, other
// than a scheduled one. It locks nothing. It does not look for a [Derived] id: [DueEvents.Move] drops such
// a copy.
func (s *Writer) IsRecorded(ctx context.Context, x dialect.Execer, r *Row) (bool, error) {
	if r.Origin != Chosen || s.denied.readOutbox {
		return false, nil
	}
	n, err := s.Exec(ctx, x, s.findText(`seambus_outbox`)+withID, r.ID, r.Topic)
	return n > 0, err
}

// IsScheduled reports whether an event with the id and topic of r is scheduled. On MySQL it locks the
// event, because the snapshot may still show one that was cancelled.
func (s *Writer) IsScheduled(ctx context.Context, x dialect.Execer, r *Row) (bool, error) {
	if r.Origin != Chosen || s.denied.readScheduled {
		return false, nil
	}
	n, err := s.enclosed(ctx, x, r, func() (int64, error) {
		return s.Exec(ctx, x, s.findText(`seambus_outbox_scheduled`)+withID+` {mysql FOR UPDATE}`, r.ID, r.Topic)
	})
	return n > 0, err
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
	return s.guarded(ctx, x, aroundID(topic, id), func() (int64, error) {
		return s.cancel(ctx, x, `seambus_outbox_scheduled_event`, withID, id, topic)
	})
}

// CancelKey deletes the scheduled events of a topic with that key, and returns their number. It locks
// the key until the caller's transaction ends.
func (s *Writer) CancelKey(ctx context.Context, x dialect.Execer, topic, key string) (int64, error) {
	if err := s.lock(ctx, x, "key", topic, key); err != nil {
		return 0, err
	}
	return s.guarded(ctx, x, aroundKey(topic, key), func() (int64, error) {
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
