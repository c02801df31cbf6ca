package inbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// After a restore, the sequence of the table may be lower than the numbers of the restored rows.
func TestNoEventIsLostIfASequenceIsBehindItsRows(t *testing.T) {
	t.Parallel()
	const taken = 3
	for name, c := range map[string]struct {
		table string
		next  func(t *testing.T, b *bundle, n int) error
		count func(t *testing.T, b *bundle) int
	}{
		"handled": {
			"seambus_inbox",
			func(t *testing.T, b *bundle, n int) error {
				return b.handle(deliver(event.Envelope{ID: fmt.Sprint("new", n), Source: "shop"}), b.effect(t))
			},
			func(t *testing.T, b *bundle) int { return b.effects(t) },
		},
		"held": {
			"seambus_parked",
			func(t *testing.T, b *bundle, n int) error {
				return b.handle(deliver(keyed(fmt.Sprint("new", n), "k")), b.effect(t))
			},
			func(t *testing.T, b *bundle) int { return len(parked(t, b.in, inbox.Filter{})) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := dialecttest.Postgres(t).Migrated(t, dialect.SetInbox)
			mustExec(t, db, `CREATE TABLE effects (id text NOT NULL)`)
			in, err := inbox.New(db)
			if err != nil {
				t.Fatal(err)
			}
			b := &bundle{db: db, in: in}
			for n := range taken {
				e := keyed(fmt.Sprint("old", n), "k")
				if name == "handled" {
					err = b.handle(deliver(e), b.effect(t))
				} else {
					err = in.Hold().Put(t.Context(), dead(e, time.Now()))
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			restart := fmt.Sprintf(`ALTER TABLE %s ALTER COLUMN seq RESTART WITH 1`, c.table)
			mustExec(t, db, restart)
			for n := range taken {
				if err := c.next(t, b, n); err == nil {
					t.Errorf("event %d was acknowledged, and its number is taken", n)
				}
			}
			if n := c.count(t, b); n != taken {
				t.Errorf("%d events, want the old %d", n, taken)
			}
			mustExec(t, db, restart)
			if b.in, err = inbox.New(db); err != nil { // New repairs the sequence
				t.Fatal(err)
			}
			for n := range taken {
				if err := c.next(t, b, n); err != nil {
					t.Error(err)
				}
			}
			if n := c.count(t, b); n != 2*taken {
				t.Errorf("%d events, want %d", n, 2*taken)
			}
		})
	}
}
