package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// AuditLog stores what operators have done.
type AuditLog struct{ run *database }

// Audit is an entry of the audit: what an operator did to an event.
type Audit struct {
	Sequence                      int64
	At                            time.Time
	By, Why, Action               string
	Group, Topic, Key, Source, ID string
	Detail                        string // what the dead letter said
}

const (
	intoAudit   = `INSERT INTO seambus_audit (who, why, action, grp, topic, partition_key, source, event_id, detail, at)`
	insertAudit = intoAudit + ` VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, {now})`
)

// Note adds an entry to the audit, with the current time.
func (s *AuditLog) Note(ctx context.Context, tx *sql.Tx, by, why, action string, e Event, detail string) error {
	_, err := s.run.Exec(ctx, tx, insertAudit, by, why, action, e.Group, e.Topic, e.Key, e.Source, e.ID, detail)
	return err
}

// NoteAll is [AuditLog.Note] for at most [MaxSet] events.
func (s *AuditLog) NoteAll(ctx context.Context, tx *sql.Tx, by, why, action string, events []*Parked, detail func(*Parked) string) error {
	if len(events) == 0 {
		return nil
	}
	text, args := insertSet(s.run, intoAudit, `(?, ?, ?, ?, ?, ?, ?, ?, ?, {now})`, "", events, func(p *Parked) []any {
		return []any{by, why, action, p.Group, p.Topic, p.Key, p.Source, p.ID, detail(p)}
	})
	_, err := s.run.Exec(ctx, tx, text, args...)
	return err
}

// List returns the audit entries whose sequence is higher than after, oldest first.
func (s *AuditLog) List(ctx context.Context, after int64, limit int) ([]Audit, error) {
	return s.audits(ctx, ` WHERE seq > $1 ORDER BY seq LIMIT $2`, after, limit)
}

func (s *AuditLog) audits(ctx context.Context, which string, args ...any) ([]Audit, error) {
	return dbpool.Collect(ctx, s.run.Runner, s.run.db, func(rows *sql.Rows) (a Audit, err error) {
		var at int64
		err = rows.Scan(&a.Sequence, &at, &a.By, &a.Why, &a.Action, &a.Group, &a.Topic, &a.Key, &a.Source, &a.ID, &a.Detail)
		a.At = dialect.Time(at)
		return a, err
	}, `SELECT seq, {micros at}, who, why, action, grp, topic, partition_key, source, event_id, detail FROM seambus_audit`+which, args...)
}

// Latest returns the audit entries whose sequence is lower than before, newest first. A
// non-empty id or key selects the entries of that event or key.
func (s *AuditLog) Latest(ctx context.Context, id, key string, before int64, limit int) ([]Audit, error) {
	q := new(dialect.Query)
	order := ` ORDER BY seq DESC`
	if id == "" {
		order = whereKey(q, "seambus_audit_key", key)
	} else {
		q.Add(` WHERE event_id = ? AND ? IN ('', partition_key)`, id, key)
	}
	q.Add(` AND seq < ?`+order+` LIMIT ?`, before, limit)
	return s.audits(ctx, q.String(), q.Args...)
}

// OfEvents returns the audit entries of the events with these ids, newest first.
func (s *AuditLog) OfEvents(ctx context.Context, ids []string) ([]Audit, error) {
	q := new(dialect.Query)
	q.Add(` WHERE `)
	q.In(`event_id`, ids)
	q.Add(` ORDER BY seq DESC`)
	return s.audits(ctx, q.String(), q.Args...)
}
