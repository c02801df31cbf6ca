package outboxstore

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/recurrence"
)

// An operator does not have the function that makes a schedule's event. So "run now" stores a request,
// and a process that has the schedule records the event.
//
// The latest request of a schedule is a second row in the table of schedules. Its name ends in runSuffix,
// which no schedule's name can. Its rule is the state, and done_at the time in microseconds. So it needs no
// migration and no new right.
const (
	runSuffix    = "/run"
	runRequested = "requested"
	runRecorded  = "recorded"
	runAction    = "run" // in the audit
)

// RunExpiry is how long a request waits for a process. Otherwise a later deployment could start a job
// that no operator expects any more.
const RunExpiry = time.Hour

// Run is the latest request to run a schedule now.
type Run struct {
	Source, Name string
	// At is when it was made. It is zero if the schedule has had no request.
	At time.Time
	// Now is the database's time when the request was read.
	Now time.Time

	row Recurring
}

func runOf(row Recurring) Run {
	return Run{Source: row.Source, Name: strings.TrimSuffix(row.Name, runSuffix), At: dialect.Time(row.Done), Now: row.Now, row: row}
}

// Waits reports whether a process may still record the event.
func (r *Run) Waits() bool { return r.row.Rule == runRequested && r.Now.Sub(r.At) < RunExpiry }

// Recorded reports whether a process has recorded the event.
func (r *Run) Recorded() bool { return r.row.Rule == runRecorded }

// EventID returns the id of the request's event, or "" if there is no request.
func (r *Run) EventID() string {
	if r.At.IsZero() {
		return ""
	}
	return event.DeriveID("run", r.Source, r.Name, strconv.FormatInt(r.row.Done, 10))
}

// chosen names the schedule in the audit.
func (r *Run) chosen() string { return fmt.Sprintf("schedule %+q of %+q", r.Name, r.Source) }

// Runs reads and changes the requests of an outbox.
type Runs struct {
	*database

	schedules *Schedules
	audit     *AuditLog
}

// Latest returns the latest request of a schedule.
func (q *Runs) Latest(ctx context.Context, source, name string) (Run, error) {
	row, err := q.schedules.Find(ctx, source, name+runSuffix)
	return runOf(row), err
}

// Open returns the requests of a source that have no event. Some may have expired.
func (q *Runs) Open(ctx context.Context, source string) ([]Run, error) {
	return collect(ctx, q.database, func(rows *sql.Rows) (Run, error) {
		row, err := scanRecurring(rows)
		return runOf(row), err
	}, recurringRows+` WHERE source = $1 AND rule = $2`, source, runRequested)
}

// Request stores the request that follows latest, with an audit entry. It does neither, and returns false,
// if latest has changed since it was read.
func (q *Runs) Request(ctx context.Context, latest *Run, by Note) (_ Run, won bool, err error) {
	row := latest.row
	row.State = recurrence.State{Rule: runRequested, Done: max(row.Now.UnixMicro(), row.Done+1)}
	next := runOf(row)
	by.Action, by.Chosen, by.ID, by.Rows = runAction, next.chosen(), next.EventID(), 1
	won, err = q.schedules.Change(ctx, &latest.row, row.State, func(ctx context.Context, tx dialect.Querier) error {
		return q.audit.note(ctx, tx, by)
	})
	return next, won, err
}

// Join writes the audit entry of an operator who gets the event of an earlier request. It counts no row.
func (q *Runs) Join(ctx context.Context, r *Run, by Note) error {
	by.Action, by.Chosen, by.ID, by.Rows = runAction, r.chosen(), r.EventID(), 0
	return q.audit.note(ctx, q.db, by)
}

// Notes returns the latest audit entries about requests for the schedule of r, newest first.
func (q *Runs) Notes(ctx context.Context, r *Run, limit int) ([]Note, error) {
	if r.At.IsZero() {
		return nil, nil
	}
	return q.audit.notes(ctx, ` WHERE action = $1 AND chosen = $2 ORDER BY seq DESC LIMIT $3`, runAction, r.chosen(), limit)
}

// Finish marks a request as recorded, and calls record in the same transaction. It does neither, and
// returns false, if the request has changed since it was read.
func (q *Runs) Finish(ctx context.Context, r *Run, record func(context.Context, dialect.Querier) error) (won bool, _ error) {
	return q.schedules.Change(ctx, &r.row, recurrence.State{Rule: runRecorded, Done: r.row.Done}, record)
}
