package bustest_test

import (
	"context"
	"database/sql"
	"fmt"
	"runtime/pprof"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

// The whole path: an outbox, a handler with an inbox that records in turn, and a second group.
func TestEveryCrashLosesNothing(t *testing.T) {
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		insert, list := effects(t, k)
		bus.Handle(k.Bus(), orders, "fulfillment", func(ctx context.Context, e placed) error {
			if err := insert(ctx, e); err != nil {
				return err
			}
			return k.Outbox().Record(ctx, inbox.Tx(ctx), orders, shipped{OrderID: e.OrderID})
		}, bus.Ignore[shipped]())
		bus.Handle(k.Bus(), orders, "billing", func(context.Context, shipped) error { return nil }, bus.Ignore[placed]())
		k.Start()
		for n := range uint64(4) {
			for order := range int64(3) {
				k.Record(orders, placed{OrderID: order, N: n + 1, ID: fmt.Sprintf("%d-%d", order, n)})
			}
		}
		k.Settle()
		if got := query(t, k.DB(), `SELECT group_concat(n, '') FROM (SELECT * FROM effects ORDER BY rowid) GROUP BY order_id`); got != "1234 1234 1234" {
			t.Errorf("effects %s", list())
		}
		k.Handled().Group("billing").Type("order.shipped").Want(12)
	})
}

// The schedule is due more often in a run with a crash, because the recovery takes time.
func TestEveryCrashAcceptsAScheduleThatIsDueDuringTheRecovery(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	bustest.EveryCrash(t, func(_ *testing.T, k *bustest.Kit) {
		k.Outbox().Every("audit", "*/5 * * * * *", time.UTC, orders, func(time.Time) event.Event { return shipped{OrderID: 1} })
		bus.Handle(k.Bus(), orders, "audit", func(ctx context.Context, _ shipped) error {
			return k.Outbox().Record(ctx, inbox.Tx(ctx), orders, placed{OrderID: 2})
		}, bus.On(done))
		k.Start()
		k.Advance(12 * time.Second)
	})
}

// A relay that crashes at its own point may also end its process just after a handler's commit.
func TestHandledListsACallThatCommittedBeforeTheCrash(t *testing.T) {
	t.Parallel()
	for name, register := range map[string]func(*bus.Bus){
		"one":   func(b *bus.Bus) { bus.Handle(b, orders, "fulfillment", done, bus.Ignore[shipped]()) },
		"batch": func(b *bus.Bus) { bus.HandleBatch(b, orders, "fulfillment", bus.Each(done), bus.Ignore[shipped]()) },
	} {
		for _, point := range []bustest.Point{bustest.Handled, bustest.InboxCommitted} {
			t.Run(fmt.Sprint(name, " ", point), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					k := bustest.New(t)
					register(k.Bus())
					k.Start()
					k.CrashAt(point)
					k.Record(orders, placed{OrderID: 1, ID: "a"}, placed{OrderID: 2, ID: "b"})
					k.Settle()
					k.Handled().Want(2)
				})
			})
		}
	}
}

// Events of two outboxes have no order, nor have events with and without an outbox.
func TestEveryCrashComparesTheOrderWithinOneOutboxOnly(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		other, err := outbox.New(k.NewDB(), k.Transport())
		if err != nil {
			t.Fatal(err)
		}
		bus.Handle(k.Bus(), orders, "fulfillment", done, bus.Ignore[shipped]())
		k.Start()
		k.Run(other.Run)
		k.Publish(orders, placed{OrderID: 1, N: 1, ID: "a"})
		k.Settle()
		k.Do(func(ctx context.Context) error {
			return other.InTx(ctx, func(tx *sql.Tx) error {
				return other.Record(ctx, tx, orders, placed{OrderID: 1, N: 2, ID: "b"})
			})
		})
		k.Settle()
		k.Record(orders, placed{OrderID: 1, N: 3, ID: "c"})
		k.Settle()
		k.Publish(orders, placed{OrderID: 1, N: 4, ID: "d"})
	})
}

func TestEveryCrashCoversBatchHandlers(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		insert, list := effects(t, k)
		bus.HandleBatch(k.Bus(), orders, "fulfillment", bus.Each(insert), bus.Ignore[shipped]())
		k.Start()
		k.Record(orders, placed{OrderID: 1, N: 1, ID: "a"}, placed{OrderID: 2, N: 1, ID: "b"}, placed{OrderID: 1, N: 2, ID: "c"})
		k.Settle()
		if got := query(t, k.DB(), `SELECT count(*) FROM effects`); got != "3" {
			t.Errorf("effects %s", list())
		}
	})
}

// On a server, Settle can see a mark or an acknowledgement before the process reaches the point after it.
// The process in this test is always that late.
func TestEveryCrashWaitsForAProcessThatIsOnItsWayToThePoint(t *testing.T) {
	t.Parallel()
	var crashed []crash.Point
	want := []crash.Point{crash.Marked, crash.Acked}
	bustest.EveryCrash(t, func(_ *testing.T, k *bustest.Kit) {
		k.Run(func(ctx context.Context) error {
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
			for _, p := range want {
				if err := crash.At(ctx, p); err != nil {
					crashed = append(crashed, p)
					return err
				}
			}
			<-ctx.Done()
			return nil
		})
	})
	if !slices.Equal(crashed, want) {
		t.Errorf("the process crashed at %q, want %q", crashed, want)
	}
}

func TestEveryCrashSkipsNoPointOnAServer(t *testing.T) {
	onEachServer(t, func(t *testing.T, opts []bustest.Option) {
		t.Helper()
		runs := 0
		bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
			t.Helper()
			t.Cleanup(func() { // before the kit stops, so that it shows where a delivery is stuck
				if t.Failed() {
					t.Logf("%d messages were published, and the pool has %+v", k.Published().Len(), k.DB().Stats())
					_ = pprof.Lookup("goroutine").WriteTo(t.Output(), 1)
				}
			})
			runs++
			bus.Handle(k.Bus(), orders, "fulfillment", done, bus.Ignore[shipped]())
			k.Start()
			k.Record(orders, placed{OrderID: 1, N: 1, ID: "a"})
		}, opts...)
		if want := 1 + len(bustest.Points()); runs != want {
			t.Errorf("%d runs, want %d", runs, want)
		}
	})
}

// A request without an EventID is recorded twice after a crash. A schedule on the same topic must not hide that.
func TestEveryCrashFindsADoubledEffectBesideASchedule(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	service := func(_ *testing.T, k *bustest.Kit) {
		k.Outbox().Every("audit", "@yearly", time.UTC, orders, func(time.Time) event.Event { return placed{OrderID: 9} })
		bus.Handle(k.Bus(), orders, "audit", func(context.Context, shipped) error { return nil }, bus.Ignore[placed]())
		k.Start()
		k.Do(func(ctx context.Context) error {
			return k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return k.Outbox().Record(ctx, tx, orders, shipped{OrderID: 1}) })
		})
		k.Settle()
	}
	wantSaid(t, failure(t, func() { bustest.EveryCrash(t, service) }), "without a crash")
}
