package watchstore_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/watchstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func TestSweepReadsOnlyTheCopiesThatAreDue(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const copies = 2500
		db := d.Migrated(t, dialect.SetWatch)
		s, start := filled(t, db, make([]watchstore.Copy, copies)...)
		db.SetMaxOpenConns(1)
		d.Exec(t, db, `UPDATE seambus_watch SET payload = $1`, make([]byte, 500))
		d.Analyze(t, db)
		sweep := func() error { return s.Sweep(t.Context()) }
		age := func(age time.Duration, first, last int) {
			d.Exec(t, db, `UPDATE seambus_watch SET copied_at = {ago $1} WHERE position BETWEEN $2 AND $3`, age.Microseconds(), first, last)
		}
		wantLeft := func(want int) {
			t.Helper()
			var left int
			if must(t, db.QueryRowContext(t.Context(), `SELECT count(*) FROM seambus_watch`).Scan(&left)); left != want {
				t.Errorf("%d copies are left, want %d", left, want)
			}
		}
		d.WantFewReads(t, db, "a sweep of young copies", 40, sweep)
		start.Number = copies
		d.WantFewReads(t, db, "a watcher's poll", 40, func() error { _, err := s.Read(t.Context(), prices, start); return err })
		age(time.Hour, 1, 3)
		d.WantFewReads(t, db, "a sweep of three old copies", 60, sweep)
		wantLeft(copies - 3)

		age(-time.Hour, 1, 1200) // by a wrong clock
		must(t, sweep())
		wantLeft(copies - 3)
		age(time.Hour, 30, 2400)
		must(t, sweep())
		wantLeft(copies - 2400)
	})
}
