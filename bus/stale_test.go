package bus_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestStaleEventsAreKeptUnlessTheSubscriptionWantsOnlyTheNewestState(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		nothing := func(context.Context, placed) error { return nil }
		bus.Handle(b, f.topic, "keeps", nothing, bus.Ignore[delivered]())
		bus.HandleBatch(b, f.topic, "batch-keeps", bus.Each(nothing), bus.Ignore[delivered]())
		bus.Handle(b, f.topic, "drops", nothing, bus.Ignore[delivered](), bus.WithKeepStale(false))
		bus.HandleBatch(b, f.topic, "batch-drops", bus.Each(nothing), bus.Ignore[delivered](), bus.WithKeepStale(false))
		r := start(t, b)
		publishOrders(t, r, f.topic, 3, 2)
		publishOrders(t, r, f.topic, 3, 1)
		await.Virtual(time.Minute)
		groups, err := f.in.Backlogs(t.Context())
		if err := errors.Join(err, r.stop()); err != nil {
			t.Fatal(err)
		}
		if len(groups) != 2 || groups["keeps"].Stale != 3 || groups["batch-keeps"].Stale != 3 || f.in.Stats().Stale != 12 {
			t.Errorf("%+v, %+v", groups, f.in.Stats())
		}
	})
}

func TestAppliedStaleEventSurvivesItsRetriesAndItsDeadLetter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, down := newFlow(t), new(atomic.Bool)
		b := newBus(t, f.tr, bus.WithOutbox(f.box), bus.WithInbox(f.in), bus.WithOutageWait(0))
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			if down.Load() {
				return errNoStock
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		redrive := func(o inbox.Order) {
			t.Helper()
			o.By, o.Why = "ada", "needed"
			if out, err := f.in.Redrive(t.Context(), o); err != nil || out.Done != 1 || out.Stale != 0 {
				t.Errorf("%+v, %v", out, err)
			}
			await.Virtual(10 * time.Minute)
		}
		mustRecord(t, f, placedEvent(1, 2), placedEvent(1, 1))
		f.settle(t)
		down.Store(true)
		redrive(inbox.Order{Stale: true})
		wantParked(t, f, "e-1.1:dead ")
		down.Store(false)
		redrive(inbox.Order{OutOfOrder: true})
		if got := effects(t, f.db); got != "1.2 1.1 " {
			t.Errorf("effects %q", got)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}
