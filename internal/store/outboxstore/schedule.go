package outboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// now is the current time in the format of the column due_at. PostgreSQL can search an index for it
// only because it is a subquery: otherwise it would ask for the time again for each row.
const now = `{sqlite $0}{postgres (SELECT CAST(extract(epoch FROM clock_timestamp()) * 1000000 AS bigint))}` +
	`{mysql TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))}`

// Schedule writes rows to publish at a later time. It skips rows that are already scheduled, and
// returns the number of new ones.
func (s *Store) Schedule(ctx context.Context, x dialect.Execer, at time.Time, rows []Row) (total int64, err error) {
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
// than a scheduled one. It locks nothing. It does not look for a [Derived] id: [Store.MoveDue] drops such
// a copy.
func (s *Store) IsRecorded(ctx context.Context, x dialect.Execer, r *Row) (bool, error) {
	if r.Origin != Chosen || s.denied.readOutbox {
		return false, nil
	}
	n, err := s.Exec(ctx, x, s.findText(`seambus_outbox`)+withID, r.ID, r.Topic)
	return n > 0, err
}

// IsScheduled reports whether an event with the id and topic of r is scheduled. On MySQL it locks the
// event, because the snapshot may still show one that was cancelled.
func (s *Store) IsScheduled(ctx context.Context, x dialect.Execer, r *Row) (bool, error) {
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
func (s *Store) findText(table string) string {
	if s.Name() == dialect.SQLite {
		return `UPDATE ` + table + ` SET type = type`
	}
	return `SELECT 1 {mysql INTO @found_event} FROM ` + table
}

// CancelID deletes the scheduled event of a topic with that id, and locks the id until the caller's
// transaction ends. It returns zero if there is no such event.
func (s *Store) CancelID(ctx context.Context, x dialect.Execer, topic, id string) (int64, error) {
	if err := s.lock(ctx, x, "id", topic, id); err != nil {
		return 0, err
	}
	return s.guarded(ctx, x, aroundID(topic, id), func() (int64, error) {
		return s.cancel(ctx, x, `seambus_outbox_scheduled_event`, withID, id, topic)
	})
}

// CancelKey deletes the scheduled events of a topic with that key, and returns their number. It locks
// the key until the caller's transaction ends.
func (s *Store) CancelKey(ctx context.Context, x dialect.Execer, topic, key string) (int64, error) {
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
func (s *Store) cancel(ctx context.Context, x dialect.Execer, index, where string, args ...any) (total int64, err error) {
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

// NextDue returns when the next scheduled event is due. It is zero if the table is empty, and
// centuries ahead if it has only locks. After [Store.RaiseDueFloor] it may be an earlier time in the
// future, at which the caller must ask again.
func (s *Store) NextDue(ctx context.Context) (time.Time, error) {
	return s.searchDue(ctx, `SELECT `, nil)
}

// overdue returns the number of scheduled events that are due, and the earliest due time. It
// returns zero if the database user may not read the table.
func (s *Store) overdue(ctx context.Context) (n int64, since time.Time, err error) {
	var due sql.NullInt64
	// Without a lower bound, PostgreSQL expects a third of the events to be due, and reads the whole table.
	var fromFirst string
	var args []any
	if s.Name() == dialect.Postgres {
		fromFirst, args = s.due.floor().next()
		fromFirst = ` AND due_at >= ` + fromFirst
	}
	err = s.row(ctx, `SELECT count(*), min(due_at) - `+now+` FROM seambus_outbox_scheduled WHERE due_at <= `+now+fromFirst, args, &n, &due)
	if dialect.TroubleOf(err) == dialect.Denied {
		err = nil
	}
	return n, inIf(due), err
}

// Hasten makes all scheduled events due earlier by d. It is for the test kit.
func (s *Store) Hasten(ctx context.Context, d time.Duration) error {
	_, err := s.bounded.Exec(ctx, s.db, `UPDATE seambus_outbox_scheduled SET due_at = due_at - $1 WHERE seq > 0`, d.Microseconds())
	if err == nil && s.Name() == dialect.Postgres { // a new epoch ends the floors of relays
		_, err = s.bounded.Exec(ctx, s.db, touchOperator)
	}
	return err
}
