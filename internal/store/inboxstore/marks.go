package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Marks stores which dead letters failed before their handler, so that a process which can read such
// an event redrives it. Replacing, redriving or discarding a dead letter removes its mark.
type Marks struct{ run *database }

// Mark identifies one revision of a marked dead letter.
type Mark struct {
	Sequence int64
	Revision int
	// Due is the earliest time for an automatic redrive, in microseconds by the database's clock.
	Due int64
	// Own is true if the process that lists the marks has failed to read the event.
	Own bool
}

const (
	// maxReaders is how many processes a row remembers.
	maxReaders = 64
	// maxMarkDelay limits the backoff of an event that keeps returning to a process that cannot read it.
	maxMarkDelay = 10 * time.Minute
)

// Set marks the dead letter of e, which the transaction has just written. reader identifies the
// process that could not read the event.
func (s *Marks) Set(ctx context.Context, tx *sql.Tx, e Event, reader string) error {
	var sequence int64
	var revision int
	var earlier string
	err := s.run.Row(ctx, tx, `SELECT seq, revision, coalesce(unreadable_by, '') FROM seambus_parked WHERE `+isParkedEvent, e.rowArgs()...).
		Scan(&sequence, &revision, &earlier)
	if err != nil {
		return err
	}
	readers := strings.Fields(earlier)
	if !slices.Contains(readers, reader) {
		readers = append(readers[max(len(readers)+1-maxReaders, 0):], reader)
	}
	_, err = s.run.Exec(ctx, tx, `UPDATE seambus_parked SET redrive_after = parked_at + $2, unreadable_by = $3 WHERE seq = $1 {noscan seq}`,
		sequence, markDelay(revision).Microseconds(), strings.Join(readers, " "))
	return err
}

// markDelay is zero for a new dead letter, and doubles with each failed redrive, which adds two revisions.
func markDelay(revision int) time.Duration {
	return min(time.Second<<min(revision/2, 10)-time.Second, maxMarkDelay)
}

// Latest returns the highest [Mark.Due] of all subscriptions, and the database's time. Both are zero
// if there is no mark.
func (s *Marks) Latest(ctx context.Context) (due, now int64, err error) {
	err = s.run.Row(ctx, s.run.db, `SELECT redrive_after, `+dialect.NowMicros+` FROM seambus_parked {index seambus_parked_redrive}
WHERE redrive_after IS NOT NULL {noscan seq} ORDER BY redrive_after DESC LIMIT 1`).Scan(&due, &now)
	if errors.Is(err, sql.ErrNoRows) {
		return 0, 0, nil
	}
	return due, now, err
}

// List returns at most limit marks of sub that follow after and are due by until, ordered by due time
// and sequence. reader identifies the calling process.
func (s *Marks) List(ctx context.Context, sub Subscription, reader string, after Mark, until int64, limit int) ([]Mark, error) {
	// coalesce hides the other columns from their indexes.
	return dbpool.Collect(ctx, s.run.slow, s.run.db, func(rows *sql.Rows) (m Mark, err error) {
		var readers string
		err = rows.Scan(&m.Sequence, &m.Revision, &m.Due, &readers)
		m.Own = slices.Contains(strings.Fields(readers), reader)
		return m, err
	}, `SELECT seq, revision, redrive_after, unreadable_by FROM seambus_parked {index seambus_parked_redrive}
WHERE redrive_after >= $3 AND redrive_after <= $5
  AND coalesce((redrive_after > $3 OR seq > $4) AND grp = $1 AND topic = $2 AND state = 'dead' AND redrive_after >= parked_at, false)
ORDER BY redrive_after, seq LIMIT $6`, sub.Group, sub.Topic, after.Due, after.Sequence, until, limit)
}
