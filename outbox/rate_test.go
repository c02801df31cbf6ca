package outbox_test

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func TestRateCountsTheLastHour(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		tr := memory.New()
		defer tr.Close()
		box, err := outbox.New(db, tr, outbox.WithOptionalTx())
		if err != nil {
			t.Fatal(err)
		}
		for name, within := range map[string]time.Duration{"week": time.Hour, "minute": time.Minute, "none": 0} {
			op, err := outbox.NewOperator(db, outbox.WithRetention(map[string]time.Duration{"week": 7 * 24 * time.Hour, "minute": time.Minute}[name]))
			if err != nil {
				t.Fatal(err)
			}
			if n, in, err := op.Rate(t.Context()); n != 0 || in != within || err != nil {
				t.Errorf("retention %s, empty: %d in %v, %v, want none in %v", name, n, in, err, within)
			}
		}
		for range 5 {
			if err := box.Record(t.Context(), db, notes, note{}); err != nil {
				t.Fatal(err)
			}
		}
		old := "created_at - 3601000000"
		if box.Dialect() != "sqlite" {
			old = "created_at - INTERVAL '3601' SECOND"
		}
		if _, err := db.Exec(fmt.Sprintf(`UPDATE seambus_outbox SET created_at = %s WHERE seq <= 2`, old)); err != nil {
			t.Fatal(err)
		}
		op, err := box.Operator()
		if err != nil {
			t.Fatal(err)
		}
		if n, in, err := op.Rate(t.Context()); n != 3 || in != time.Hour || err != nil {
			t.Errorf("%d in %v, %v, want 3 in an hour", n, in, err)
		}
	})
}

// The console counts waiting rows only up to a limit.
func TestStatusUpToALimit(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		tr := memory.New()
		defer tr.Close()
		box, err := outbox.New(db, tr, outbox.WithOptionalTx())
		if err != nil {
			t.Fatal(err)
		}
		for range 5 {
			if err := box.Record(t.Context(), db, notes, note{}); err != nil {
				t.Fatal(err)
			}
		}
		op, err := box.Operator()
		if err != nil {
			t.Fatal(err)
		}
		for most, want := range map[int]int64{3: 3, 5: 5, 100: 5} {
			if s, err := op.StatusUpTo(t.Context(), most); err != nil || s.Depth != (outbox.Depth{Pending: want}) || s.Oldest == 0 {
				t.Errorf("up to %d: %+v, %v, want %d pending rows", most, s, err, want)
			}
		}
	})
}
