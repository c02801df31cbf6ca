package released_test

import (
	"database/sql"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/verify"
)

// The database is that of write/operations.go.
func TestReleasedRetriesRepairsAndSnapshotsContinue(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "operations", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		s.readRetentions(t)
		s.hurry(t)

		// The snapshot has version 5, so an event with that version from before it is stale.
		for _, n := range []int{5, 6} {
			env, err := notes.Plain.Encode(t.Context(), notes.Revision{Key: "snapshot", N: n})
			check(t, err)
			env.ID = "live-" + env.ID
			env.Source = "archive"
			env.Time = notes.Past
			check(t, s.log.Publisher().Publish("plain", env.Message()))
		}
		s.consume(t, s.log, notes.Plain, "search", bus.WithInbox(s.in), bus.WithRateLimit(1000))
		s.await(t, arrived{"search": {"waiting": {1, 2}, "missed": {1}, "snapshot": {6}}})
	})
}

// readRetentions checks that a cleanup program obeys the stored retentions, and that verify knows
// the stored type that group mail ignores.
func (s *scene) readRetentions(t *testing.T) {
	t.Helper()
	cleanup, err := inbox.New(s.db, inbox.WithRetention(time.Hour))
	check(t, err)
	if n, err := cleanup.Sweep(t.Context()); err != nil || n != 0 {
		t.Errorf("the sweep deleted %d ids, %v, want none", n, err)
	}
	service := verify.Service{Name: "shop", Outboxes: []verify.Outbox{{DB: s.db}}, Inbox: s.db, Transport: s.log}
	// A fixed end keeps the events in the comparison if the clock is behind that of the release.
	report, err := verify.Compare(t.Context(), []verify.Service{service}, verify.Options{Groups: []string{"mail"}, Until: notes.Future})
	check(t, err)
	if g := report.Groups; len(g) != 1 || g[0].Applied != 2 || g[0].Ignored != 1 || g[0].Status != verify.Complete {
		t.Errorf("verify: %+v, want two applied events and an ignored one", report)
	}
}

// hurry reads the event that waits for a retry, and ends its delay.
func (s *scene) hurry(t *testing.T) {
	t.Helper()
	filter := inbox.Filter{Group: "search", ID: "waiting-1"}
	found, err := s.in.Parked(t.Context(), filter)
	if err != nil || len(found) != 1 || found[0].Due.IsZero() || found[0].Attempts != 1 || found[0].Reason != "the bank is closed" {
		t.Fatalf("waiting event: %+v, %v", found, err)
	}
	_, err = s.in.TryNow(t.Context(), inbox.Order{Filter: filter, By: "dan", Why: "the bank is open"})
	check(t, err)
}
