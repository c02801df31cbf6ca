package exchange_test

import (
	"database/sql"
	"fmt"
	"testing"

	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// wantErasedEventsDropped erases key a. The release then reads the whole log again: first as a group that
// has the ids, then as one that has never seen the events. newLetters is how many dead letters the
// release makes of them the second time.
func wantErasedEventsDropped(t *testing.T, released string, d dialecttest.Database, db *sql.DB, digits, newLetters int) {
	t.Helper()
	tables := []erase.Tables{{DB: db}}
	r, err := erase.Events(t.Context(), []erase.Service{{Outboxes: tables, Logs: tables, Inbox: db}},
		erase.Order{Keys: []string{"a"}, Unhandled: true, By: "ann", Why: "a request"})
	if err != nil || !r.Complete || len(r.Items) == 0 {
		t.Fatalf("erase: %+v, %v", r, err)
	}
	for _, letters := range []int{0, newLetters} {
		execute(t, db, `UPDATE seambus_log_positions SET position = 0`)
		old := start(t, released, d)
		await.That(t, "the release has read the log", func() bool {
			return countRows(t, db, `seambus_log l JOIN seambus_log_positions p ON p.topic = l.topic AND p.part = l.part AND p.position <= l.position`) == 0
		})
		old.stop(t)
		awaitEffects(t, db, digits, "a")
		got := fmt.Sprint(countRows(t, db, `seambus_parked WHERE state = 'dead'`), countRows(t, db, `seambus_parked WHERE state = 'dead' AND class = 'contract'`))
		if want := fmt.Sprint(letters, letters); got != want {
			t.Fatalf("dead letters and contract breaks are %s, want %s", got, want)
		}
		execute(t, db, `DELETE FROM seambus_inbox WHERE partition_key = 'a'`)
	}
}
