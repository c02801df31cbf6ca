package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// IDs reads and changes the ids of handled events, and the versions of their keys.
type IDs struct{ *database }

const (
	isEvent   = `grp = $1 AND source = $2 AND event_id = $3 AND topic = $4`
	markStale = `UPDATE seambus_inbox SET stale = 1 WHERE ` + isEvent
)

// insertID locks and stores the id of e. It returns false if the id is stored already. place is the
// event's sequence among the parked events, or zero if it was not parked.
func (s *IDs) insertID(ctx context.Context, tx *sql.Tx, e Event, place int64) (bool, error) {
	return s.change(ctx, tx, insertIDText, e.Group, e.Source, e.ID, e.Topic, e.Key, place, e.Checksum)
}

func (s *IDs) deleteID(ctx context.Context, tx *sql.Tx, e Event) error {
	_, err := s.Exec(ctx, tx, `DELETE FROM seambus_inbox WHERE `+isEvent, e.Group, e.Source, e.ID, e.Topic)
	return err
}

// MarkStale records that an event was claimed but not handled.
func (s *IDs) MarkStale(ctx context.Context, tx *sql.Tx, e Event) error {
	_, err := s.Exec(ctx, tx, markStale, e.Group, e.Source, e.ID, e.Topic)
	return err
}

// Handled reports whether an event was handled.
func (s *IDs) Handled(ctx context.Context, q dialect.Querier, e Event) (handled bool, err error) {
	err = s.Row(ctx, q, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE `+isEvent+`)`,
		e.Group, e.Source, e.ID, e.Topic).Scan(&handled)
	return handled, err
}

// VersionOf returns the latest handled version of a key.
func (s *IDs) VersionOf(ctx context.Context, q dialect.Querier, l Lane) (v Version, err error) {
	err = s.Row(ctx, q, `SELECT version FROM seambus_versions WHERE grp = $1 AND topic = $2 AND partition_key = $3`,
		l.Group, l.Topic, l.Key).Scan(&v.Number)
	if errors.Is(err, sql.ErrNoRows) {
		return v, nil
	}
	v.Known = err == nil
	return v, err
}

// eraseChecksum removes the checksum of an event, because it could confirm a guess of the payload.
func (s *IDs) eraseChecksum(ctx context.Context, tx *sql.Tx, p *Parked) error {
	_, err := s.Exec(ctx, tx, `UPDATE seambus_inbox SET checksum = 0 WHERE `+isEvent, p.Group, p.Source, p.ID, p.Topic)
	return err
}

// ofGroupAndKey selects the rows of group $1 and key $2. The empty key stands for all. coalesce hides the
// group from its indexes.
func ofGroupAndKey(key string) string {
	if key == "" {
		return `grp = $1 AND $2 = ''`
	}
	return `coalesce(grp = $1, false) AND partition_key = $2`
}

const handledSince = ` AND {micros handled_at} >= $3`

// CountHandled counts the events that a group has handled since the given time. An empty key means
// all keys.
func (s *IDs) CountHandled(ctx context.Context, tx *sql.Tx, group, key string, since time.Time) (n int64, err error) {
	err = s.slow.Row(ctx, tx, `SELECT count(*) FROM seambus_inbox WHERE `+ofGroupAndKey(key)+handledSince, group, key, dialect.Micros(since)).Scan(&n)
	return n, err
}

// ForgetHandled deletes the records that [IDs.CountHandled] counts, and the versions of the keys
// of these events. It also deletes their discarded letters, which may be kept for longer than the ids.
func (s *IDs) ForgetHandled(ctx context.Context, tx *sql.Tx, group, key string, since time.Time) (n int64, err error) {
	forgotten, args := ofGroupAndKey(key)+handledSince, []any{group, key, dialect.Micros(since)}
	if _, err := s.slow.Exec(ctx, tx, `DELETE FROM seambus_versions WHERE (grp, topic, partition_key) IN (
  SELECT grp, topic, partition_key FROM seambus_inbox WHERE `+forgotten+`) {all}`, args...); err != nil {
		return 0, err
	}
	if _, err := s.slow.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE `+ofGroupAndKey(key)+` AND `+Forget.allowed()+`
  AND (parked_at >= $3 OR seq IN (SELECT place FROM seambus_inbox WHERE place > 0 AND `+forgotten+`)) {all}`, args...); err != nil {
		return 0, err
	}
	return s.slow.Exec(ctx, tx, `DELETE FROM seambus_inbox WHERE `+forgotten+` {all}`, args...)
}
