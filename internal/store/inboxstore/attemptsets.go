package inboxstore

import (
	"context"
	"database/sql"
	"slices"
)

// These statements read and change the counts of up to [MaxSet] distinct events with the same group
// and source. They lock rows in the order of their IDs.

var attemptsOfSource = lookup{"seambus_attempts", "PRIMARY", `grp = $1 AND source = $2 AND `, "event_id", "attempts"}

// Histories returns the attempts of those events that have any, by ID. It does not read Began.
func (s *AttemptCounts) Histories(ctx context.Context, group, source string, ids []string) (map[string]AttemptHistory, error) {
	found := make(map[string]AttemptHistory)
	where, args := s.run.among(attemptsOfSource, toRead, ids, group, source)
	return found, s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) (err error) {
		var id, text string
		var h AttemptHistory
		if err = rows.Scan(&id, &h.Attempts, &text); err == nil {
			h.Failures, err = decodeHistory(text)
			found[id] = h
		}
		return err
	}, `SELECT event_id, attempts, history FROM `+attemptsOfSource.from()+where, args...)
}

// BeginAll counts one more attempt of each event.
func (s *AttemptCounts) BeginAll(ctx context.Context, group, source string, ids []string) error {
	text, args := insertRows(`INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)`, `(?, ?, ?, 1, {now}, {now})`,
		` ON CONFLICT (grp, source, event_id) DO UPDATE SET updated_at = excluded.updated_at, attempts = seambus_attempts.attempts + 1`,
		slices.Sorted(slices.Values(ids)), func(id string) []any { return []any{group, source, id} })
	_, err := s.run.Exec(ctx, s.run.db, text, args...)
	return err
}

// GiveBackAll is [AttemptCounts.GiveBack] for several events.
func (s *AttemptCounts) GiveBackAll(ctx context.Context, group, source string, ids []string) error {
	where, args := s.run.among(attemptsOfSource, toWrite, ids, group, source)
	_, err := s.run.Exec(ctx, s.run.db, `UPDATE `+attemptsOfSource.from()+` SET attempts = attempts - 1`+where+` AND attempts > 0`, args...)
	return err
}

// ForgetAll is [AttemptCounts.Forget] for several events.
func (s *AttemptCounts) ForgetAll(ctx context.Context, group, source string, ids []string) error {
	where, args := s.run.among(attemptsOfSource, toWrite, ids, group, source)
	_, err := s.run.Exec(ctx, s.run.db, attemptsOfSource.deleteFrom()+where, args...)
	return err
}
