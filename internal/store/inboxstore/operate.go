package inboxstore

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Audit is an entry of the audit: what an operator did to an event.
type Audit struct {
	Sequence                      int64
	At                            time.Time
	By, Why, Action               string
	Group, Topic, Key, Source, ID string
	Detail                        string // what the dead letter said
}

const insertAudit = `INSERT INTO seambus_audit (who, why, action, grp, topic, partition_key, source, event_id, detail, at)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, {now})`

// Note adds an entry to the audit, with the current time.
func (s *Store) Note(ctx context.Context, tx *sql.Tx, by, why, action string, e Event, detail string) error {
	_, err := s.Exec(ctx, tx, insertAudit, by, why, action, e.Group, e.Topic, e.Key, e.Source, e.ID, detail)
	return err
}

// Audits returns the audit entries whose sequence is higher than after, oldest first.
func (s *Store) Audits(ctx context.Context, after int64, limit int) ([]Audit, error) {
	return s.audits(ctx, ` WHERE seq > $1 ORDER BY seq LIMIT $2`, after, limit)
}

func (s *Store) audits(ctx context.Context, which string, args ...any) ([]Audit, error) {
	return dbpool.Collect(ctx, s.Runner, s.db, func(rows *sql.Rows) (a Audit, err error) {
		var at int64
		err = rows.Scan(&a.Sequence, &at, &a.By, &a.Why, &a.Action, &a.Group, &a.Topic, &a.Key, &a.Source, &a.ID, &a.Detail)
		a.At = dialect.Time(at)
		return a, err
	}, `SELECT seq, {micros at}, who, why, action, grp, topic, partition_key, source, event_id, detail FROM seambus_audit`+which, args...)
}

const forgotten = `grp = $1 AND ($2 = '' OR partition_key = $2) AND {micros handled_at} >= $3`

// CountHandled counts the events that a group has handled since the given time. An empty key means
// all keys.
func (s *Store) CountHandled(ctx context.Context, tx *sql.Tx, group, key string, since time.Time) (n int64, err error) {
	err = s.slow.Row(ctx, tx, `SELECT count(*) FROM seambus_inbox WHERE `+forgotten, group, key, dialect.Micros(since)).Scan(&n)
	return n, err
}

// ForgetHandled deletes the records that [Store.CountHandled] counts, and the versions of the keys
// of these events. It also deletes their discarded letters, which may be kept for longer than the ids.
func (s *Store) ForgetHandled(ctx context.Context, tx *sql.Tx, group, key string, since time.Time) (n int64, err error) {
	args := []any{group, key, dialect.Micros(since)}
	if _, err := s.slow.Exec(ctx, tx, `DELETE FROM seambus_versions WHERE (grp, topic, partition_key) IN (
  SELECT grp, topic, partition_key FROM seambus_inbox WHERE `+forgotten+`) {all}`, args...); err != nil {
		return 0, err
	}
	if _, err := s.slow.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE grp = $1 AND ($2 = '' OR partition_key = $2) AND `+Forget.allowed()+`
  AND (parked_at >= $3 OR seq IN (SELECT place FROM seambus_inbox WHERE place > 0 AND `+forgotten+`)) {all}`, args...); err != nil {
		return 0, err
	}
	return s.slow.Exec(ctx, tx, `DELETE FROM seambus_inbox WHERE `+forgotten+` {all}`, args...)
}
