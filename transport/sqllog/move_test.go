package sqllog_test

import (
	"context"
	"database/sql"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/movetest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestMovesLetCallsFinish(t *testing.T) {
	t.Parallel()
	run := func(t *testing.T, db *sql.DB, test movetest.Test) {
		test(t, "orders", func() transport.Transport { return openQuiet(t, db, sqllog.WithPartitions(movetest.Partitions)) })
	}
	movetest.Each(t, func(t *testing.T, test movetest.Test) {
		t.Run("sqlite", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := dialecttest.SQLite(t).Open(t)
				db.SetMaxOpenConns(1)
				run(t, db, test)
			})
		})
		dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) { run(t, d.Migrated(t, dialect.SetLog), test) })
	})
}

func TestMoveCancelsAHandlerAfterItsGrace(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		query, drain string
		plain        bool
		want         time.Duration
	}{
		"a plain handler":              {drain: "2m", plain: true, want: 5 * time.Second},
		"a call":                       {drain: "2m", want: 2 * time.Minute},
		"a call with a short drain":    {drain: "1s", want: 5 * time.Second},
		"a call with a grace":          {query: "&revoke_grace=20s", drain: "2m", want: 20 * time.Second},
		"a call with a grace of 5s":    {query: "&revoke_grace=5s", drain: "2m", want: 5 * time.Second},
		"a plain handler with a grace": {query: "&revoke_grace=20s", drain: "2m", plain: true, want: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := dialecttest.SQLite(t).Open(t)
				db.SetMaxOpenConns(1)
				file := "version: 1\ninbox: none\ntransport: sql://main?partitions=2" + c.query + "\ndrain_timeout: " + c.drain + "\ndefaults: {timeout: 1h}\n"
				stack, err := config.Open(t.Context(), parse(t, file, db))
				check(t, err)
				t.Cleanup(func() { check(t, stack.Close()) })
				var cancelled atomic.Int64
				wait := func(ctx context.Context, _ placed) error {
					select {
					case <-ctx.Done():
						cancelled.Add(1)
					case <-t.Context().Done():
					}
					return ctx.Err()
				}
				handler := bus.Call(func(ctx context.Context, e placed) (struct{}, error) { return struct{}{}, wait(ctx, e) }, nil)
				if c.plain {
					handler = bus.On(wait)
				}
				bus.Subscribe(stack.Bus(), orders, "billing", handler)
				runUntilEnd(t.Context(), t, stack.Bus().Run)
				check(t, stack.Bus().Publish(t.Context(), orders, placed{"0"}, placed{"1"}, placed{"2"}, placed{"3"}))
				await.Virtual(time.Second)

				subscribe(t, openQuiet(t, db), "orders", "billing")
				if await.Virtual(c.want - time.Millisecond); cancelled.Load() > 0 {
					t.Fatalf("a handler was cancelled before %v", c.want)
				}
				if await.Virtual(sqllog.DefaultPoll + time.Millisecond); cancelled.Load() == 0 {
					t.Fatalf("no handler was cancelled after %v", c.want)
				}
			})
		})
	}
}

// caller is a process whose first step for version 2 waits for the test.
type caller struct {
	calls, cancelled atomic.Int64 // of version 2
	answer           chan struct{}
}

// startCaller returns when version 1 is handled, and the call of version 2 runs.
func startCaller(t *testing.T, db *sql.DB) (*caller, *sqllog.Transport) {
	t.Helper()
	c, tr := &caller{answer: make(chan struct{})}, openQuiet(t, db)
	in, err := inbox.New(db)
	check(t, err)
	b, err := bus.New(tr, bus.WithInbox(in), bus.WithTimeout(time.Hour), bus.WithDrainTimeout(0))
	check(t, err)
	bus.Subscribe(b, changes, "billing", bus.Call(func(ctx context.Context, e versioned) (struct{}, error) {
		if e.Version != 2 {
			return struct{}{}, nil
		}
		c.calls.Add(1)
		select {
		case <-c.answer:
		case <-ctx.Done():
			c.cancelled.Add(1)
		}
		return struct{}{}, ctx.Err()
	}, nil))
	ended := make(chan error, 1)
	go func() { ended <- b.Run(await.RarePolls(t.Context())) }()
	t.Cleanup(func() { <-ended }) // the database may be away
	check(t, b.Publish(t.Context(), changes, versioned{1}, versioned{2}, versioned{3}))
	await.That(t, "the call runs", func() bool { return c.calls.Load() == 1 })
	return c, tr
}

// In the failover the effect of version 1 is lost. Version 2 must not come first, and must not be called again.
func TestCallGoesOnWhileItsPartitionIsReadAgain(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		for _, fault := range []string{"broken connections", "failover"} {
			t.Run(fault, func(t *testing.T) {
				d, failOver := dialecttest.Replaceable(t, d.Another(t))
				admin := d.Migrated(t, dialect.SetLog, dialect.SetInbox)
				d, proxy := dialecttest.Behind(t, d)
				db := d.Open(t)
				db.SetMaxIdleConns(0) // a broken connection of the pool would be another fault
				c, tr := startCaller(t, db)
				const token = `SELECT token FROM seambus_log_positions`
				before := column(t, admin, token)
				proxy.Cut()
				if fault == "failover" {
					check(t, failOver(`DELETE FROM seambus_inbox`, `DELETE FROM seambus_versions`))
				}
				proxy.Restore()
				await.That(t, "the member takes its partition again", func() bool {
					tr.Renew()
					return column(t, admin, token) != before
				})
				other := event.Envelope{ID: "other", Source: "sqllog", Type: "order.changed", PartitionKey: "b", Data: []byte(`{}`)}
				check(t, openQuiet(t, admin).Publisher().Publish("changes", other.Message()))
				const handled = `SELECT event_id FROM seambus_inbox WHERE stale = 0 ORDER BY seq`
				await.That(t, "another key is handled", func() bool { return strings.Contains(column(t, admin, handled), "other") })
				await.That(t, "version 2 is read again", func() bool { return tr.Following() > 0 || c.calls.Load() > 1 })
				close(c.answer)
				awaitColumn(t, admin, strings.Replace(handled, "WHERE", "WHERE event_id <> 'other' AND", 1), "1 2 3")
				if c.calls.Load() != 1 || c.cancelled.Load() != 0 {
					t.Errorf("version 2 has %d calls, of which %d were cancelled", c.calls.Load(), c.cancelled.Load())
				}
			})
		}
	})
}

// Only this process can use the result.
func TestCallThatHasOutlastedItsConnectionKeepsItsPartition(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		admin := d.Migrated(t, dialect.SetLog, dialect.SetInbox)
		d, proxy := dialecttest.Behind(t, d)
		db := d.Open(t)
		db.SetMaxIdleConns(0)
		c, tr := startCaller(t, db)
		const token = `SELECT token FROM seambus_log_positions`
		before := column(t, admin, token)
		proxy.Cut()
		proxy.Restore()
		await.That(t, "the member takes its partition again", func() bool {
			tr.Renew()
			return column(t, admin, token) != before
		})
		// This name is the first in the order, so the only partition is its share.
		_, err := admin.Exec(`INSERT INTO seambus_log_members (topic, grp, member, expires_at) VALUES ('changes', 'billing', '+', '2999-01-01')`)
		check(t, err)
		for range 2 { // the second round begins after the first has ended
			tr.Renew()
			await.That(t, "a round begins", tr.Renewing)
		}
		close(c.answer)
		await.That(t, "the call has an end", func() bool {
			return c.cancelled.Load() > 0 || column(t, admin, `SELECT count(*) FROM seambus_inbox WHERE event_id = '2'`) == "1"
		})
		if c.calls.Load() != 1 || c.cancelled.Load() != 0 {
			t.Errorf("version 2 has %d calls, of which %d were cancelled", c.calls.Load(), c.cancelled.Load())
		}
		await.That(t, "the partition moves", func() bool {
			tr.Renew()
			return tr.Owned() == 0
		})
	})
}

// Another member may have the partition then.
func TestCallIsCancelledWhenTheLeaseEndsInAnOutage(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d.Migrated(t, dialect.SetLog, dialect.SetInbox)
		d, proxy := dialecttest.Behind(t, d)
		c, tr := startCaller(t, d.Open(t))
		const lease = 2 * time.Second
		began := time.Now()
		tr.ShortenLeases(lease, proxy.Cut)
		await.That(t, "the call is cancelled", func() bool { return c.cancelled.Load() == 1 })
		await.NotEarly(t, "the end of the call", began, time.Now(), lease)
		proxy.Restore()
	})
}
