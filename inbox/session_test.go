package inbox_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestSweepAndForgetWorkWithSafeUpdates(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.DSN += "&sql_safe_updates=1"
	db := d.Migrated(t, dialect.SetInbox)
	mustExec(t, db, `CREATE TABLE effects (id VARCHAR(255) NOT NULL)`)
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	b := &bundle{db: db, in: in}
	for _, id := range []string{"a", "b"} {
		if err := b.handle(deliver(versioned(id, id, 1)), apply); err != nil {
			t.Fatal(err)
		}
	}
	n, err := in.Forget(t.Context(), inbox.ForgetRequest{Group: group, Key: "a", By: "test", Why: "again"})
	if err != nil || n != 1 {
		t.Errorf("forgot %d, %v, want 1", n, err)
	}
	mustExec(t, db, `UPDATE seambus_inbox SET handled_at = ? LIMIT 1`, time.Now().UTC().AddDate(-1, 0, 0))
	if n, err := in.Sweep(t.Context()); err != nil || n != 1 {
		t.Errorf("swept %d, %v, want 1", n, err)
	}
}
