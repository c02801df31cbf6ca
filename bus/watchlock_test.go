package bus_test

import (
	"testing"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// A copy locks the end of its topic. So if its process freezes, all watchers wait until the server ends the session.
func TestServerEndsAnIdleCopyForWatchersWithinSeconds(t *testing.T) {
	t.Parallel()
	f := watchedFlow(t, dialecttest.Postgres(t).Migrated(t, dialect.SetInbox, dialect.SetWatch))
	r := startReplica(t, f, f.tr, nil)
	mustExec(t, f.db, `ALTER TABLE seambus_watch ADD idle_limit interval DEFAULT current_setting('idle_in_transaction_session_timeout')::interval`)
	r.send(t, f, placedEvent(1, 1))
	r.await(t, "1.1")
	r.mustStop(t)
	var seconds int
	if err := f.db.QueryRow(`SELECT extract(epoch FROM idle_limit)::integer FROM seambus_watch`).Scan(&seconds); err != nil || seconds == 0 || seconds > 20 {
		t.Errorf("the transaction may be idle for %d seconds, want 1 to 20: %v", seconds, err)
	}
}
