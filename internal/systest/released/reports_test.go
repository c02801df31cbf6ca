package released_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/verify"
)

// The databases are those of write/reports.go. The tests compare no ids: a later
// version may derive other ones, but it must handle each stored event once.

func TestReleasedFollowUpEventsAreHandledOnce(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "follow-ups", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		s.deliverAgain(t)
		s.record(t, notes.Plain, notes.Note{Key: "handled", N: 2}, notes.Note{Key: "published", N: 2}, notes.Note{Key: "pending", N: 2})
		b := s.archive(t)
		notes.AddReporter(b, s.box)
		start(t, b)

		s.await(t, arrived{"archive": {"handled": {2, 2}, "published": {1, 1, 2, 2}, "pending": {1, 1, 2, 2}}})
		s.awaitApplied(t, "archive", 12)
	})
}

func TestReleasedSchedulesRecordEachRunOnce(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "schedules", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		s.deliverAgain(t)
		box := newOutbox(t, db, s.log) // the relay's outbox would run the schedules by today's date
		for _, name := range []string{"published", "pending", "due"} {
			notes.AddSchedule(box, name)
		}
		check(t, notes.RunSchedules(t.Context(), box, 3))
		check(t, notes.RunSchedules(t.Context(), box, 4))
		start(t, s.archive(t))

		s.await(t, arrived{"archive": {"published": {3, 4}, "pending": {3, 4}, "due": {3, 4}}})
		s.awaitApplied(t, "archive", 9)
		schedules, err := s.op.Schedules(t.Context())
		if err != nil || len(schedules) != 3 {
			t.Fatalf("schedules: %+v, %v, want the three of the release", schedules, err)
		}
		for _, got := range schedules {
			if !got.Last.Equal(notes.Day(4)) || !got.Next.Equal(notes.Day(5)) {
				t.Errorf("%+v, want day 4 as the last run, and day 5 as the next", got)
			}
		}
	})
}

// deliverAgain gives each group a copy of each message that it has read.
func (s *scene) deliverAgain(t *testing.T) {
	t.Helper()
	execute(t, s.db, `UPDATE seambus_log_positions SET position = 0`)
}

// archive returns a bus with the relay and group archive.
func (s *scene) archive(t *testing.T) *bus.Bus {
	t.Helper()
	b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithOutbox(s.box))
	check(t, err)
	bus.Handle(b, notes.Reports, "archive", func(_ context.Context, r notes.Report) error {
		s.note("archive", r.Key, r.N)
		return nil
	})
	return b
}

// awaitApplied waits until verify says that a group is complete, and has applied n events.
func (s *scene) awaitApplied(t *testing.T, group string, n int64) (got verify.Group) {
	t.Helper()
	shop := verify.Service{Name: "shop", Outboxes: []verify.Outbox{{DB: s.db}}, Inbox: s.db, Transport: s.log}
	await.Success(t, fmt.Sprintf("group %s is complete with %d events", group, n), func() error {
		report, err := verify.Compare(t.Context(), []verify.Service{shop}, verify.Options{Until: notes.Future, Groups: []string{group}})
		if err != nil {
			return err
		}
		if g := report.Groups; len(g) != 1 || g[0].Status != verify.Complete || g[0].Applied != n {
			return fmt.Errorf("verify: %+v", report)
		}
		got = report.Groups[0]
		return nil
	})
	return got
}
