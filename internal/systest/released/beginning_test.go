package released_test

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// The database is that of write/beginning.go.
func TestReleasedGroupsDoNotBeginASecondTime(t *testing.T) {
	t.Parallel()
	eachDatabase(t, "beginning", func(t *testing.T, db *sql.DB) {
		s := newScene(t, db)
		// The broker has forgotten group search, so only the inbox knows that the group has begun.
		execute(t, db, `UPDATE seambus_log_positions SET position = 0, token = 0 WHERE grp = 'search'`)
		for _, group := range []string{"crm", "search"} {
			s.consume(t, s.log, notes.Plain, group, bus.WithInbox(s.in), bus.WithSubscription("plain", group, bus.WithBeginning(bus.BeginWithNew)))
		}

		s.await(t, arrived{"crm": {"a": {3}}, "search": {"a": {1, 3}}})
		if crm := s.awaitApplied(t, "crm", 2); crm.BeforeGroup != 1 {
			t.Errorf("verify: %+v, want one event before the group's beginning", crm)
		}
	})
}
