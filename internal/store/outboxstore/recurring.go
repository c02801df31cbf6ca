package outboxstore

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/events/recurrence"
)

// Schedules stores how far each recurring event has come.
type Schedules struct {
	*database

	unpublished *UnpublishedRows
	operations  *Operations
}

// Recurring is the row of a schedule.
type Recurring struct {
	recurrence.State

	Source, Name string
	// Now is the database's time when the row was read.
	Now time.Time
}

// EventID returns the id of the event for a due time. digest is the event's [eventid.Digest].
func (r *Recurring) EventID(due time.Time, digest []byte) string {
	return event.DeriveID("schedule", r.Source, r.Name, due.UTC().Format(time.RFC3339), string(digest))
}

// Find returns the row of a schedule. Its state is zero if the table has none.
func (s *Schedules) Find(ctx context.Context, source, name string) (Recurring, error) {
	r := Recurring{Source: source, Name: name}
	var micros int64
	err := s.row(ctx, `SELECT `+now+`, coalesce(max(rule), ''), coalesce(max(done_at), 0), coalesce(max(last_at), 0), coalesce(max(next_at), 0)
FROM seambus_outbox_recurring WHERE source = $1 AND name = $2`, []any{source, name}, &micros, &r.Rule, &r.Done, &r.Last, &r.Next)
	r.Now = time.UnixMicro(micros)
	return r, err
}

// All returns the rows of all schedules. It needs no right on their table if that was never created.
func (s *Schedules) All(ctx context.Context) ([]Recurring, error) {
	if version, err := dbschema.Of(s.Dialect).Applied(ctx, s.db, dialect.SetRecurring, s.prefix); err != nil || version == 0 {
		return nil, err
	}
	all, err := collect(ctx, s.database, scanRecurring, recurringRows+` ORDER BY source, name`)
	return slices.DeleteFunc(all, func(r Recurring) bool { return strings.HasSuffix(r.Name, runSuffix) }), err
}

const recurringRows = `SELECT ` + now + `, source, name, rule, done_at, last_at, next_at FROM seambus_outbox_recurring`

func scanRecurring(rows *sql.Rows) (r Recurring, err error) {
	var micros int64
	err = rows.Scan(&micros, &r.Source, &r.Name, &r.Rule, &r.Done, &r.Last, &r.Next)
	r.Now = time.UnixMicro(micros)
	return r, err
}

// rowsAfterDue is how many rows digestAt reads.
const rowsAfterDue = 2000

// LastDigest returns the [eventid.Digest] of a schedule's latest event. It returns nil if that event is
// not among the first rows after its due time.
func (s *Schedules) LastDigest(ctx context.Context, r *Recurring) ([]byte, error) {
	if r.Last == 0 {
		return nil, nil
	}
	return s.digestAt(ctx, r, time.Unix(r.Last, 0))
}

// EventIDs returns for each due time the id of its event in the outbox, or "" if it finds none.
func (s *Schedules) EventIDs(ctx context.Context, r *Recurring, times []time.Time) ([]string, error) {
	ids := make([]string, len(times))
	var digest []byte // most schedules always have the same, which saves the search
	for i, due := range slices.Backward(times) {
		at := due.UTC().Format(time.RFC3339)
		withoutDigest := event.DeriveID("schedule", r.Source, r.Name, at) // a stored event may have this id
		rows, err := s.operations.ByID(ctx, Published, []string{r.EventID(due, digest), withoutDigest})
		if err != nil {
			return nil, err
		}
		if len(rows) > 0 {
			ids[i] = rows[0].ID
			continue
		}
		found, err := s.digestAt(ctx, r, due)
		if err != nil {
			return nil, err
		}
		if found != nil {
			digest, ids[i] = found, r.EventID(due, found)
		}
	}
	return ids, nil
}

func (s *Schedules) digestAt(ctx context.Context, r *Recurring, due time.Time) ([]byte, error) {
	high, err := s.unpublished.Top(ctx)
	if err != nil {
		return nil, err
	}
	var low int64
	for high-low > 1 { // a binary search, because the time of recording has no index
		middle := (low + high) / 2
		next, err := s.operations.List(ctx, Filter{After: middle - 1, Limit: 1})
		if err != nil {
			return nil, err
		}
		if len(next) > 0 && next[0].Recorded.Before(due) {
			low = middle
		} else {
			high = middle
		}
	}
	rows, err := s.operations.List(ctx, Filter{After: low, Limit: rowsAfterDue})
	for i := range rows {
		if digest := eventid.Digest(rows[i].Topic, rows[i].Type, rows[i].Key); rows[i].ID == r.EventID(due, digest) {
			return digest, err
		}
	}
	return nil, err
}

// Change gives a row another state, and calls record in the same transaction. It does neither, and
// returns false, if the row has changed since it was read.
func (s *Schedules) Change(ctx context.Context, read *Recurring, to recurrence.State, record func(context.Context, dialect.Querier) error) (won bool, _ error) {
	text := `INSERT INTO seambus_outbox_recurring (source, name, rule, done_at, last_at, next_at) VALUES ($1, $2, $3, $4, $5, $6)
ON CONFLICT (source, name) DO NOTHING`
	args := []any{read.Source, read.Name, to.Rule, to.Done, to.Last, to.Next}
	if read.Rule != "" {
		text = `UPDATE seambus_outbox_recurring SET rule = $3, done_at = $4, last_at = $5, next_at = $6
WHERE source = $1 AND name = $2 AND rule = $7 AND done_at = $8 AND next_at = $9`
		args = append(args, read.Rule, read.Done, read.Next)
	}
	err := s.tx(ctx, func(ctx context.Context, tx dialect.Querier) error {
		n, err := s.Exec(ctx, tx, text, args...)
		if won = n > 0; err != nil || !won {
			return err
		}
		return record(ctx, tx)
	})
	return won && err == nil, err
}
