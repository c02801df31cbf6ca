package outboxstore

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// AuditLog stores what operators have done.
type AuditLog struct{ run *database }

// Note is an entry of the audit.
type Note struct {
	Sequence                    int64
	Time                        time.Time
	By, Why, Action, Chosen, ID string
	Rows                        int64
}

func (s *AuditLog) note(ctx context.Context, x dialect.Execer, n Note) error {
	_, err := s.run.Exec(ctx, x, `INSERT INTO seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed)
VALUES ({now}, $1, $2, $3, $4, $5, $6)`, n.By, n.Why, n.Action, n.Chosen, n.ID, n.Rows)
	return err
}

// NoteSweep writes an audit entry for an operator's sweep that deleted n rows.
func (s *AuditLog) NoteSweep(ctx context.Context, by Note, n int64) error {
	by.Action, by.Rows = string(Sweep), n
	return s.note(ctx, s.run.db, by)
}

// NotePublished records that an operator publishes the events with these IDs without the outbox.
func (s *AuditLog) NotePublished(ctx context.Context, topic, source string, ids []string) error {
	q := new(dialect.Query)
	q.Add(`INSERT INTO seambus_outbox_audit (at, who, why, action, chosen, event_id, rows_changed) VALUES `)
	for i, id := range ids {
		if i > 0 {
			q.Add(`, `)
		}
		q.Add(`({now}, 'seambus publish', '', 'publish', ?, ?, 0)`, publishedAs(topic, source), id)
	}
	insert := s.run.Once(q.String())
	return s.run.bounded.Pool.Do(ctx, func(ctx context.Context) error {
		_, err := s.run.db.ExecContext(ctx, insert.Text, insert.Args(q.Args...)...)
		return err
	})
}

func publishedAs(topic, source string) string {
	return fmt.Sprintf("topic %+q, source %+q", topic, source)
}

// List returns at most limit entries whose sequence number is higher than after, oldest first.
func (s *AuditLog) List(ctx context.Context, after int64, limit int) ([]Note, error) {
	return s.notes(ctx, ` WHERE seq > $1 ORDER BY seq LIMIT $2`, after, limit)
}

// Latest returns at most limit entries whose sequence number is lower than before, newest
// first. If id is not empty, it returns only the entries of that event.
func (s *AuditLog) Latest(ctx context.Context, id string, before int64, limit int) ([]Note, error) {
	if id == "" {
		return s.notes(ctx, ` WHERE seq < $1 ORDER BY seq DESC LIMIT $2`, before, limit)
	}
	return s.notes(ctx, ` WHERE seq < $1 AND event_id = $2 ORDER BY seq DESC LIMIT $3`, before, id, limit)
}

func (s *AuditLog) notes(ctx context.Context, which string, args ...any) ([]Note, error) {
	return dbpool.Collect(ctx, s.run.Runner, s.run.db, func(rows *sql.Rows) (n Note, err error) {
		var at int64
		err = rows.Scan(&n.Sequence, &at, &n.By, &n.Why, &n.Action, &n.Chosen, &n.ID, &n.Rows)
		n.Time = dialect.Time(at)
		return n, err
	}, `SELECT seq, {micros at}, who, why, action, chosen, event_id, rows_changed FROM seambus_outbox_audit`+which, args...)
}

// OfEvents returns the audit entries of the events with these ids, newest first.
func (s *AuditLog) OfEvents(ctx context.Context, ids []string) ([]Note, error) {
	q := new(dialect.Query)
	q.Add(` WHERE `)
	q.In(`event_id`, ids)
	q.Add(` ORDER BY seq DESC`)
	return s.notes(ctx, q.String(), q.Args...)
}
