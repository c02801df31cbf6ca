package outbox_test

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

func TestRelaysWorkWithSafeUpdates(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.DSN += "&sql_safe_updates=1"
	inBubble(t, d, func(t *testing.T, db *sql.DB) {
		f := newFake()
		box := newBox(t, db, f, outbox.WithLeaseTTL(time.Second))
		stop := start(t, t.Context(), box)
		record(t, box, keyed("a", 20)...)
		f.awaitVirtual(t, 20)
		check(t, stop())
		if n := count(t, db, "state = 0"); n > 0 {
			t.Errorf("%d rows are not marked", n)
		}
		var leased int
		check(t, db.QueryRowContext(t.Context(), "SELECT count(*) FROM seambus_outbox_leases WHERE owner <> ''").Scan(&leased))
		if leased > 0 {
			t.Errorf("%d leases are left after the relay has stopped", leased)
		}
		n, err := newOperator(t, db, outbox.WithRetention(time.Nanosecond)).Sweep(t.Context(), order(outbox.Filter{}))
		if err != nil || n != 20 {
			t.Errorf("swept %d rows, %v, want 20", n, err)
		}

		box = newBox(t, db, f, outbox.WithLeaseTTL(time.Second), outbox.WithRetention(0))
		stop = start(t, t.Context(), box)
		record(t, box, keyed("b", 20)...)
		for i := range 20 {
			recordAt(t, box, time.Now().Add(time.Second), note{Key: "c", N: i, ID: fmt.Sprint("c-", i)})
		}
		f.awaitVirtual(t, 60)
		check(t, stop())
		if n := count(t, db, "1 = 1"); n > 0 {
			t.Errorf("%d rows are left, want them deleted when they are sent", n)
		}
	})
}

func TestNewSaysWhichSettingToChange(t *testing.T) {
	t.Parallel()
	d := dialecttest.MySQL(t)
	d.Migrated(t, dialect.SetOutbox)
	d.DSN += "&autocommit=0"
	if _, err := outbox.New(d.Open(t), newFake()); err == nil || !strings.Contains(err.Error(), "add autocommit=1 to the data source name") {
		t.Errorf("got %v, want what to set", err)
	}
}
