package released_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/outbox"
)

// The databases are those of write/personal.go.

func TestReleasedEncryptedAndStaleEventsReachTheirHandler(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "encrypted", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		s.awaitParked(t, map[string]string{
			"dead-1": inbox.StateDead, "dead-2": inbox.StateHeld, "stale-1": inbox.StateStale, "applying-1": inbox.StateApplying,
		})
		s.makeDue(t, "scheduled")
		s.consume(t, s.log, notes.Encrypted, "crm", bus.WithInbox(s.in), bus.WithOutbox(s.box), bus.WithOnDead(bus.HoldKey))
		want := map[string][]int{"unread": {1}, "pending": {1}, "scheduled": {1}, "applying": {1}}
		s.await(t, arrived{"crm": want})

		for _, stale := range []bool{false, true} {
			out, err := s.in.Redrive(t.Context(), inbox.Order{Stale: stale, By: "dan", Why: "the bug is fixed"})
			if err != nil || out.Done != 1 {
				t.Fatalf("redrive with Stale %t: %+v, %v, want one event", stale, out, err)
			}
		}
		want["dead"] = []int{1, 2}
		want["stale"] = []int{1}
		s.await(t, arrived{"crm": want})
		s.awaitParked(t, map[string]string{})
		s.wantNoSecret(t)
	})
}

func TestReleasedErasedEventsStayErased(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "erased", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		wantErased(t, db, 6)

		// A replay publishes only the two events that were kept.
		n, err := s.op.Replay(t.Context(), outbox.Order{Filter: outbox.Filter{Topic: "plain"}, By: "dan", Why: "a test"})
		if err != nil || n != 2 {
			t.Errorf("replay: %d events, %v, want 2", n, err)
		}
		// Group ledger is new and has no inbox, so it gets all that the log can deliver.
		s.consume(t, s.log, notes.Plain, "crm", bus.WithInbox(s.in), bus.WithOutbox(s.box), bus.WithOnDead(bus.HoldKey))
		s.consume(t, s.log, notes.Plain, "ledger")
		want := arrived{"crm": {"kept": {2}}, "ledger": {"kept": {1, 2}}}
		s.await(t, want)

		// The inbox drops late copies of the erased events, and no longer holds their key.
		publisher, err := bus.New(s.log)
		check(t, err)
		for _, n := range []int{1, 2, 3, 4, 5, 6, last} {
			check(t, publisher.Publish(t.Context(), notes.Plain, notes.Note{Key: "erased", N: n}))
		}
		want["crm"]["erased"] = []int{last}
		want["ledger"]["erased"] = []int{1, 2, 3, 4, 5, 6, last}
		s.await(t, want)
		s.wantNoSecret(t)
	})
}

// wantErased checks that a new order finds n events, and nothing left to erase.
func wantErased(t *testing.T, db *sql.DB, n int) {
	t.Helper()
	tables := []erase.Tables{{DB: db}}
	report, err := erase.Events(t.Context(), []erase.Service{{Outboxes: tables, Logs: tables, Inbox: db}},
		erase.Order{Keys: []string{"erased"}, DryRun: true})
	if err != nil || !report.Complete || len(report.Items) != n {
		t.Errorf("dry run: %+v, %v, want %d erased events", report, err, n)
	}
}
