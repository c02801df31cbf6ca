package exchange_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// wantErasedEventsDropped erases key a. The release then reads the whole log again: first as a group that
// has the ids, then as one that has never seen the events.
func wantErasedEventsDropped(t *testing.T, released string, d dialecttest.Database, db *sql.DB, digits int) {
	t.Helper()
	tables := []erase.Tables{{DB: db}}
	r, err := erase.Events(t.Context(), []erase.Service{{Outboxes: tables, Logs: tables, Inbox: db}},
		erase.Order{Keys: []string{"a"}, Unhandled: true, By: "ann", Why: "a request"})
	if err != nil || !r.Complete || len(r.Items) == 0 {
		t.Fatalf("erase: %+v, %v", r, err)
	}
	for range 2 {
		execute(t, db, `UPDATE seambus_log_positions SET position = 0`)
		old := start(t, released, d)
		await.That(t, "the release has read the log", func() bool {
			return countRows(t, db, `seambus_log l JOIN seambus_log_positions p ON p.topic = l.topic AND p.part = l.part AND p.position <= l.position`) == 0
		})
		old.stop(t)
		awaitEffects(t, db, digits, "a")
		if n := countRows(t, db, `seambus_parked WHERE state = 'dead'`); n > 0 {
			t.Fatalf("the release has made %d dead letters", n)
		}
		execute(t, db, `DELETE FROM seambus_inbox WHERE partition_key = 'a'`)
	}
}
