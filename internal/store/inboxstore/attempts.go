package inboxstore

import (
	"context"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"errors"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
)

// AttemptCounts counts the attempts of events across restarts, and knows the runs that have made
// them.
type AttemptCounts struct{ run *database }

const beginAttempt = `INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ($1, $2, $3, 1, {now}, {now}) ON CONFLICT (grp, source, event_id) DO UPDATE SET updated_at = excluded.updated_at, attempts = `

// Begin counts one more attempt of an event and returns the new count.
func (s *AttemptCounts) Begin(ctx context.Context, group, source, id string) (n int, err error) {
	if s.run.Name() != dialect.MySQL {
		err = s.run.Row(ctx, s.run.db, beginAttempt+`seambus_attempts.attempts + 1 RETURNING attempts`, group, source, id).Scan(&n)
		return n, err
	}
	text := s.run.Statement(beginAttempt + `LAST_INSERT_ID(attempts + 1)`)
	res, err := s.run.execOnce(ctx, s.run.db, text, group, source, id)
	if err != nil {
		return 0, err
	}
	count, err := res.LastInsertId()
	return max(int(count), 1), err // a new row has no LAST_INSERT_ID, and its count is 1
}

// AttemptsSource returns the source under which the attempts of a topic's event are counted. It
// includes the topic, because the table has no column for it and events of two topics may have the
// same source and id.
func AttemptsSource(source, topic string) string {
	const maxBytes = 1000 // leaves room in the column for the digest of the topic
	if len(source) > maxBytes {
		sum := sha256.Sum256([]byte(source))
		source = source[:maxBytes-2*len(sum)] + hex.EncodeToString(sum[:])
	}
	return sourceFor(source, topic)
}

// Adopt adds the attempts that are stored under the plain source, as in the first format, to the
// first attempt under successor, the result of [AttemptsSource]. It returns the new count.
func (s *AttemptCounts) Adopt(ctx context.Context, group, source, successor, id string) (n int, err error) {
	var text string
	err = s.run.Row(ctx, s.run.db, `SELECT attempts, history FROM seambus_attempts WHERE grp = $1 AND source = $2 AND event_id = $3`,
		group, source, id).Scan(&n, &text)
	if errors.Is(err, sql.ErrNoRows) {
		return 1, nil
	}
	if err == nil {
		_, err = s.run.Exec(ctx, s.run.db, `UPDATE seambus_attempts SET attempts = attempts + $4, history = $5
WHERE grp = $1 AND source = $2 AND event_id = $3`, group, successor, id, n, text)
	}
	if err == nil {
		err = s.Forget(ctx, group, source, id)
	}
	return n + 1, err
}

// GiveBack subtracts one attempt, but never goes below zero.
func (s *AttemptCounts) GiveBack(ctx context.Context, group, source, id string) error {
	_, err := s.run.Exec(ctx, s.run.db, `UPDATE seambus_attempts SET attempts = attempts - 1
WHERE grp = $1 AND source = $2 AND event_id = $3 AND attempts > 0`, group, source, id)
	return err
}

// AttemptHistory is what is stored of an event's attempts. It is zero if no attempt is counted.
type AttemptHistory struct {
	Attempts int
	Failures []event.Failure // oldest first
	Began    time.Time       // start of the first attempt
}

// History returns the attempts of an event.
func (s *AttemptCounts) History(ctx context.Context, group, source, id string) (h AttemptHistory, err error) {
	var text string
	var micros int64
	err = s.run.Row(ctx, s.run.db, `SELECT attempts, history, {micros began_at} FROM seambus_attempts WHERE grp = $1 AND source = $2 AND event_id = $3`,
		group, source, id).Scan(&h.Attempts, &text, &micros)
	if errors.Is(err, sql.ErrNoRows) {
		return h, nil
	}
	if err == nil {
		err = json.Unmarshal([]byte(text), &h.Failures)
	}
	h.Began = dialect.Time(micros)
	return h, err
}

// Note replaces the failures that are stored for an event.
func (s *AttemptCounts) Note(ctx context.Context, group, source, id string, h []event.Failure) error {
	text, err := encodeHistory(h)
	if err != nil {
		return err
	}
	_, err = s.run.Exec(ctx, s.run.db, `UPDATE seambus_attempts SET history = $4 WHERE grp = $1 AND source = $2 AND event_id = $3`, group, source, id, text)
	return err
}

// Forget deletes the count and the failures of an event.
func (s *AttemptCounts) Forget(ctx context.Context, group, source, id string) error {
	_, err := s.run.Exec(ctx, s.run.db, `DELETE FROM seambus_attempts WHERE grp = $1 AND source = $2 AND event_id = $3`, group, source, id)
	return err
}

// runsSource returns the source of the rows that stand for runs of a subscription, and not for events. Their
// count is zero, and updated_at is when they expire. They are in this table because each user of an inbox
// may write to it; the rights for seambus_rates are optional.
func runsSource(topic string) string { return sourceFor("seambus:runs", topic) }

// RenewRun stores that a run of a subscription lives for ttl more.
func (s *AttemptCounts) RenewRun(ctx context.Context, sub Subscription, run string, ttl time.Duration) error {
	_, err := s.run.Exec(ctx, s.run.db, `INSERT INTO seambus_attempts (grp, source, event_id, attempts, began_at, updated_at)
VALUES ($1, $2, $3, 0, {now}, {later $4}) ON CONFLICT (grp, source, event_id) DO UPDATE SET updated_at = excluded.updated_at`,
		sub.Group, runsSource(sub.Topic), run, ttl.Microseconds())
	return err
}

// ExpiredRuns returns when each run has expired that was neither renewed nor forgotten, by this process's clock.
func (s *AttemptCounts) ExpiredRuns(ctx context.Context, sub Subscription) (map[string]time.Time, error) {
	expired := make(map[string]time.Time)
	err := s.run.Rows(ctx, s.run.db, func(rows *sql.Rows) error {
		var run string
		var left int64
		err := rows.Scan(&run, &left)
		expired[run] = time.Now().Add(time.Duration(left) * time.Microsecond)
		return err
	}, `SELECT event_id, {until updated_at} FROM seambus_attempts WHERE grp = $1 AND source = $2 AND updated_at < {now}`,
		sub.Group, runsSource(sub.Topic))
	return expired, err
}

// ForgetRun deletes a run.
func (s *AttemptCounts) ForgetRun(ctx context.Context, sub Subscription, run string) error {
	return s.Forget(ctx, sub.Group, runsSource(sub.Topic), run)
}
