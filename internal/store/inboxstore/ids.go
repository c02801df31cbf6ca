package inboxstore

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
)

// IDs reads and changes the ids of handled events, and the versions of their keys.
type IDs struct{ run *database }

const (
	isEvent   = `grp = $1 AND source = $2 AND event_id = $3 AND topic = $4`
	markStale = `UPDATE seambus_inbox SET stale = 1 WHERE ` + isEvent
)

// insertID locks and stores the id of e. It returns false if the id is stored already. place is the
// event's sequence among the parked events, or zero if it was not parked.
func (s *IDs) insertID(ctx context.Context, tx *sql.Tx, e Event, place int64) (bool, error) {
	return s.run.change(ctx, tx, insertIDText, e.Group, e.Source, e.ID, e.Topic, e.Key, place, e.Checksum)
}

// insertUnhandled locks and stores the ids of events that have had no effect. It returns false if all ids
// are stored already.
func (s *IDs) insertUnhandled(ctx context.Context, tx *sql.Tx, events []Event) (bool, error) {
	text, args := insertSet(s.run, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, place, stale, handled_at)`,
		`(?, ?, ?, ?, ?, ?, 1, {now})`, unlessKnown, events, func(e Event) []any { return []any{e.Group, e.Source, e.ID, e.Topic, e.Key, e.Place} })
	return s.run.change(ctx, tx, text, args...)
}

// bySource calls run with a WHERE clause for the ids of each source. The events belong to one subscription.
func (s *IDs) bySource(events []Event, run func(where string, args []any) error) error {
	ids := make(map[string][]string)
	for _, e := range events {
		ids[e.Source] = append(ids[e.Source], e.ID)
	}
	for _, source := range slices.Sorted(maps.Keys(ids)) {
		if err := run(s.run.among(idsOfSource, toRead, ids[source], events[0].Group, events[0].Topic, source)); err != nil {
			return err
		}
	}
	return nil
}

// stored returns source and id of those events whose ids are stored.
func (s *IDs) stored(ctx context.Context, tx *sql.Tx, events []Event) (map[[2]string]bool, error) {
	found := make(map[[2]string]bool)
	return found, s.bySource(events, func(where string, args []any) error {
		return s.run.Rows(ctx, tx, func(rows *sql.Rows) error {
			var id [2]string
			err := rows.Scan(&id[0], &id[1])
			found[id] = true
			return err
		}, `SELECT source, event_id FROM `+idsOfSource.from()+where, args...)
	})
}

func (s *IDs) deleteID(ctx context.Context, tx *sql.Tx, e Event) error {
	_, err := s.run.Exec(ctx, tx, `DELETE FROM seambus_inbox WHERE `+isEvent, e.Group, e.Source, e.ID, e.Topic)
	return err
}

// MarkStale records that an event was claimed but not handled.
func (s *IDs) MarkStale(ctx context.Context, tx *sql.Tx, e Event) error {
	_, err := s.run.Exec(ctx, tx, markStale, e.Group, e.Source, e.ID, e.Topic)
	return err
}

// Handled reports whether an event was handled.
func (s *IDs) Handled(ctx context.Context, q dialect.Querier, e Event) (handled bool, err error) {
	err = s.run.Row(ctx, q, `SELECT EXISTS (SELECT 1 FROM seambus_inbox WHERE `+isEvent+`)`,
		e.Group, e.Source, e.ID, e.Topic).Scan(&handled)
	return handled, err
}

// Versions returns the latest handled version of each key that has one. The lanes belong to one subscription.
func (s *IDs) Versions(ctx context.Context, q dialect.Querier, lanes ...Lane) (map[string]uint64, error) {
	versions := make(map[string]uint64)
	if len(lanes) == 0 {
		return versions, nil
	}
	where, args := s.run.among(versionsByKey, toRead, each(lanes, Lane.key), lanes[0].Group, lanes[0].Topic)
	return versions, s.run.Rows(ctx, q, func(rows *sql.Rows) error {
		var key string
		var version uint64
		err := rows.Scan(&key, &version)
		versions[key] = version
		return err
	}, `SELECT partition_key, version FROM `+versionsByKey.from()+where, args...)
}

// eraseChecksum removes the checksum of an event, because it could confirm a guess of the payload.
func (s *IDs) eraseChecksum(ctx context.Context, tx *sql.Tx, p *Parked) error {
	_, err := s.run.Exec(ctx, tx, `UPDATE seambus_inbox SET checksum = 0 WHERE `+isEvent, p.Group, p.Source, p.ID, p.Topic)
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
	err = s.run.slow.Row(ctx, tx, `SELECT count(*) FROM seambus_inbox WHERE `+ofGroupAndKey(key)+handledSince, group, key, dialect.Micros(since)).Scan(&n)
	return n, err
}

// ForgetHandled deletes the records that [IDs.CountHandled] counts, and the versions of the keys
// of these events. It also deletes their discarded letters, which may be kept for longer than the ids.
func (s *IDs) ForgetHandled(ctx context.Context, tx *sql.Tx, group, key string, since time.Time) (n int64, err error) {
	forgotten, args := ofGroupAndKey(key)+handledSince, []any{group, key, dialect.Micros(since)}
	if _, err := s.run.slow.Exec(ctx, tx, `DELETE FROM seambus_versions WHERE (grp, topic, partition_key) IN (
  SELECT grp, topic, partition_key FROM seambus_inbox WHERE `+forgotten+`) {all}`, args...); err != nil {
		return 0, err
	}
	if _, err := s.run.slow.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE `+ofGroupAndKey(key)+` AND `+Forget.allowed()+`
  AND (parked_at >= $3 OR seq IN (SELECT place FROM seambus_inbox WHERE place > 0 AND `+forgotten+`)) {all}`, args...); err != nil {
		return 0, err
	}
	return s.run.slow.Exec(ctx, tx, `DELETE FROM seambus_inbox WHERE `+forgotten+` {all}`, args...)
}
