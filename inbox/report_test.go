package inbox

import (
	"context"
	"database/sql/driver"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// Otherwise each start of a replica would make all others open their whole pools.
func TestReportsOfAProcessShareOneConnection(t *testing.T) {
	t.Parallel()
	const subscriptions = 8
	d := dialecttest.Postgres(t)
	other := d.Migrated(t, dialect.SetInbox)
	var running, overlaps atomic.Int64
	in, err := New(d.Hooked(t, dialecttest.Hooks{Before: func(context.Context, string, []driver.NamedValue) error {
		if running.Add(1) > 1 {
			overlaps.Add(1)
		}
		await.Work(5 * time.Millisecond)
		running.Add(-1)
		return nil
	}}))
	if err != nil {
		t.Fatal(err)
	}
	var all []consume.Reporter
	for n := range subscriptions {
		all = append(all, consume.Reporter{
			Monitor: consume.NewMonitor(), Topic: "orders", Group: fmt.Sprint("group", n),
			Snapshot: func() consume.Snapshot { return consume.Snapshot{} },
		})
	}
	ctx, stop := context.WithCancel(t.Context())
	var reporting sync.WaitGroup
	defer reporting.Wait()
	defer stop()
	reporting.Go(func() { (&attached{in: in}).Report(ctx, all) })
	await.That(t, "each subscription has reported", func() bool {
		var n int
		return other.QueryRowContext(ctx, `SELECT count(*) FROM seambus_rates`).Scan(&n) == nil && n == subscriptions
	})
	if n := overlaps.Load(); n != 0 {
		t.Errorf("%d statements began while another one ran", n)
	}
}
