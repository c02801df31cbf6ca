package bustest_test

import (
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

// ringing starts a kit with a schedule and its handler.
func ringing(t *testing.T, rule string, handle func(context.Context, rang) error, opts ...bustest.Option) *bustest.Kit {
	t.Helper()
	k := bustest.New(t, opts...)
	k.Outbox().Every("bell", rule, time.UTC, bells, func(time.Time) event.Event { return rang{"schedule"} })
	bus.Handle(k.Bus(), bells, "listener", handle)
	k.Start()
	return k
}

func TestAdvanceEndsWhileAHandlerCannotKeepUpWithItsSchedule(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, trouble := range map[string]func() error{
		"outage":       func() error { return bus.Unavailable(errors.New("the partner is down")) },
		"long retries": func() error { return bus.RetryAfter(errors.New("not yet"), 5*time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var back atomic.Bool
				k := ringing(t, "* * * * *", func(context.Context, rang) error {
					if back.Load() {
						return nil
					}
					return trouble()
				}, bustest.WithPatience(time.Hour))
				k.Advance(20 * time.Minute)
				k.Recorded().Want(20)
				back.Store(true)
				k.Advance(10 * time.Minute)
				k.Handled().Want(30)
			})
		})
	}
}

// The handler's transaction has the only connection, so the schedule cannot record in time either.
func TestAdvanceEndsWhileAHandlerIsSlowerThanItsSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := ringing(t, "@every 5s", func(context.Context, rang) error {
			await.Work(12 * time.Second)
			return nil
		}, bustest.WithPatience(time.Hour))
		k.Advance(time.Minute)
	})
}

func TestAdvanceWaitsForALongRetryBesideAScheduleThatKeepsUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var failed atomic.Bool
		k := ringing(t, "* * * * *", func(_ context.Context, e rang) error {
			if e.Bell == "door" && !failed.Swap(true) {
				return bus.RetryAfter(errors.New("not yet"), 10*time.Minute)
			}
			return nil
		})
		k.Record(bells, rang{"door"})
		k.Advance(time.Second)
		k.Handled().Key("door").Want(1)
	})
}

// pagesRead returns how often the statements on db have read a page. It measures their work.
func pagesRead(t *testing.T, db *sql.DB) (pages int) {
	t.Helper()
	conn, err := db.Conn(t.Context())
	if err == nil {
		err = errors.Join(conn.Raw(func(c any) (err error) {
			pages, _, err = c.(sqlite.DBStatus).Status(sqlite.DBStatusCacheHit, false)
			return err
		}), conn.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

func TestIdleDaysCostLittleWork(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const days, pagesPerDay = 60, 130
		k := ringing(t, "@yearly", func(context.Context, rang) error { return nil })
		k.Advance(time.Hour)
		for _, n := range []int{4, days} { // four days first, so that a kit that polls fails quickly
			before := pagesRead(t, k.DB())
			k.Advance(time.Duration(n) * 24 * time.Hour)
			if pages := pagesRead(t, k.DB()) - before; pages > days*pagesPerDay {
				t.Fatalf("%d idle days read %d pages, want at most %d in %d days", n, pages, days*pagesPerDay, days)
			}
		}
	})
}

// Most sweeps of a long Advance are left out, but not the last ones.
func TestLongAdvanceSweepsWhatExpiresInItsLastHours(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := ringing(t, "@yearly", func(context.Context, rang) error { return nil })
		k.Advance(330 * time.Minute) // so that no daily sweep follows the end of the retention
		k.Record(bells, rang{"door"})
		k.Advance(inboxstore.DefaultRetention + 2*time.Hour)
		var ids int
		if err := k.DB().QueryRowContext(t.Context(), `SELECT COUNT(*) FROM seambus_inbox`).Scan(&ids); err != nil || ids != 0 {
			t.Errorf("the inbox has %d ids after their retention, with the error %v", ids, err)
		}
	})
}

// The other outbox does not wake the kit's relay, so only a poll finds its row.
func TestIdleRelayFindsTheRowOfAnotherOutbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := ringing(t, "@yearly", func(context.Context, rang) error { return nil })
		other, err := outbox.New(k.DB(), k.Transport())
		if err != nil {
			t.Fatal(err)
		}
		k.Advance(150 * time.Minute)
		k.Do(func(ctx context.Context) error {
			return other.InTx(ctx, func(tx *sql.Tx) error { return other.Record(ctx, tx, bells, rang{"door"}) })
		})
		await.Virtual(6 * time.Minute)
		k.Handled().Want(1)
	})
}

type invoiceDue struct{ Month string }

func (invoiceDue) EventType() string      { return "invoice.due" }
func (e invoiceDue) PartitionKey() string { return e.Month }
func (e invoiceDue) EventID() string      { return e.Month }

func TestOnlyAKitWithRealRetentionForgetsAnIDAfter28Days(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	invoices := event.NewTopic("invoices", invoiceDue{})
	for want, option := range map[int]bustest.Option{1: nil, 2: bustest.WithRealRetention()} {
		synctest.Test(t, func(t *testing.T) {
			k := bustest.New(t, option)
			bus.Handle(k.Bus(), invoices, "billing", func(context.Context, invoiceDue) error { return nil })
			k.Start()
			k.Record(invoices, invoiceDue{"january"}, invoiceDue{"february"}, invoiceDue{"march"})
			k.Advance(27 * 24 * time.Hour)
			k.Record(invoices, invoiceDue{"january"})
			k.Advance(26 * time.Hour)
			k.Record(invoices, invoiceDue{"february"})
			k.Settle()
			k.Handled().Key("january").Want(1)
			k.Handled().Key("february").Want(want)
		})
	}
}
