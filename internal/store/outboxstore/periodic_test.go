package outboxstore_test

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// The outbox keeps published rows, and events that are scheduled for tomorrow.
func TestPeriodicTasksDoNotReadTheRowsThatAreKept(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const rows, everyRange = 5000, 1<<16 - 1
		ctx := t.Context()
		db, o := newOutbox(t, d)
		db.SetMaxOpenConns(1)
		d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, topic, type, payload, state, published_at)
SELECT concat('a', n), 't', 'x', '', 3, {now} FROM `+dialecttest.Numbers(rows))
		d.Exec(t, db, `INSERT INTO seambus_outbox_scheduled (event_id, topic, type, payload, due_at)
SELECT concat('b', n), 't', 'x', '', n + CAST($1 AS {postgres bigint}{mysql signed}{sqlite integer}) FROM `+dialecttest.Numbers(rows), time.Now().Add(24*time.Hour).UnixMicro())
		d.Analyze(t, db)
		for name, task := range map[string]func() error{
			"an idle relay's poll": func() error { _, err := o.Unpublished.Glance(ctx, 0); return err },
			"the blocked keys":     func() error { _, err := o.Unpublished.Blocked(ctx, everyRange, true); return err },
			"the next due event":   func() error { _, err := o.Due.Next(ctx); return err },
			"moving due events":    func() error { _, err := o.Due.Move(ctx, 100); return err },
			"the sweep of locks":   func() error { _, err := o.Sweeper.SweepLocks(ctx, time.Hour, 100); return err },
			"the sweep of rows":    func() error { _, err := o.Sweeper.Sweep(ctx, 0, time.Now().Add(-time.Hour), 5); return err },
			"the gauge of rows":    func() error { _, err := o.Unpublished.Depth(ctx, 0); return err },
			"the gauge of the age": func() error { _, err := o.Unpublished.Oldest(ctx); return err },
		} {
			d.WantFewReads(t, db, name, 30, task)
		}
	})
}

func TestTheStatusAndTheNextPageDoNotReadAWholeBacklog(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		const rows = 10_000
		ctx := t.Context()
		db, o := newOutbox(t, d)
		db.SetMaxOpenConns(1)
		d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, state{mysql , blocked_key})
SELECT concat('a', n), 't', 'x', 'busy', '', 1{mysql , CONCAT('t', 0x00, 'busy')} FROM `+dialecttest.Numbers(rows))
		d.Exec(t, db, `INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, state, error_class{mysql , blocked_key})
VALUES ('b', 't', 'x', 'failing', '', 1, 'transient'{mysql , CONCAT('t', 0x00, 'failing')})`)
		d.Analyze(t, db)
		for most, want := range map[int]outboxstore.Depth{0: {Pending: rows, Held: 1}, 100: {Pending: 100, Held: 1}} {
			if got, err := o.Unpublished.Depth(ctx, most); err != nil || got != want {
				t.Errorf("up to %d the depth is %+v, %v; want %+v", most, got, err, want)
			}
		}
		first := func(*outboxstore.Row) bool { return false }
		for name, task := range map[string]func() error{
			"the bounded count": func() error { _, err := o.Unpublished.Depth(ctx, 100); return err },
			"the age":           func() error { _, err := o.Unpublished.Oldest(ctx); return err },
			"the next page":     func() error { return o.Unpublished.Waiting(ctx, "t", "busy", rows/2, true, first) },
		} {
			d.WantFewReads(t, db, name, rows/5, task)
		}
	})
}
