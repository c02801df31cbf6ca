package outbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// The relay has read some of the due events when two events of another key are recorded, one after
// the other. Only the second one is due late enough for the rest. It must not overtake the first.
func TestDueEventsThatAppearDuringTheSearchKeepTheirOrder(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	plain := d.Migrated(t, dialect.SetOutbox)
	recorder, pages := newBox(t, plain, newFake()), 0
	schedule := func(ago time.Duration, events ...event.Event) { // a time in the past would record them at once
		check(t, recorder.InTx(t.Context(), func(tx *sql.Tx) error {
			err := recorder.RecordAt(t.Context(), tx, notes, time.Now().Add(time.Hour), events...)
			if err == nil {
				_, err = tx.ExecContext(t.Context(), `UPDATE seambus_outbox_scheduled SET due_at = due_at - $1 WHERE due_at > $2`,
					(time.Hour + ago).Microseconds(), time.Now().UnixMicro())
			}
			return err
		}))
	}
	db := d.Hooked(t, dialecttest.Hooks{Before: func(_ context.Context, query string, _ []driver.NamedValue) error {
		if nth(query, "seambus_outbox_scheduled e WHERE due_at", &pages) == 2 {
			schedule(3*time.Hour, note{Key: "a", N: 1, ID: "a-1"})
			schedule(time.Hour, note{Key: "a", N: 2, ID: "a-2"})
		}
		return nil
	}})
	schedule(2*time.Hour, keyed("cancelled", 600)...) // more than the relay reads at once
	cancel := begin(t, plain)
	defer func() { _ = cancel.Rollback() }()
	if n, err := recorder.Cancel(t.Context(), cancel, notes, "cancelled-1"); err != nil || n != 1 {
		t.Fatalf("cancelled %d, %v", n, err)
	}
	f := newFake()
	start(t, t.Context(), newBox(t, db, f))
	f.await(t, 2)
	wantOrder(t, perKey(f.all())["a"], "a", 2)
}
