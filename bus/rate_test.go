package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// limitedAPI accepts ten calls a second.
type limitedAPI struct {
	limit             *rate.Limiter
	accepted, refused atomic.Int64
}

func newLimitedAPI(burst int) *limitedAPI { return &limitedAPI{limit: rate.NewLimiter(10, burst)} }

func (a *limitedAPI) call(context.Context, placed) error {
	if !a.limit.Allow() {
		a.refused.Add(1)
		return errDown
	}
	a.accepted.Add(1)
	return nil
}

func (a *limitedAPI) want(t *testing.T, least, most int64) {
	t.Helper()
	if n := a.accepted.Load(); n < least || n > most || a.refused.Load() > 0 {
		t.Errorf("%d calls accepted and %d refused, want %d to %d and none", n, a.refused.Load(), least, most)
	}
}

// startLimited starts a process with its own inbox and a limit of ten events a second.
func startLimited(t *testing.T, tr *memory.Transport, db *sql.DB, way string, fn func(context.Context, placed) error, opts ...bus.Option) *running {
	t.Helper()
	in, err := inbox.New(db)
	must(t, err)
	b := newBus(t, tr, append(opts, bus.WithInbox(in), bus.WithRateLimit(10))...)
	handlers[way](b, orders(), fn)
	r := start(t, b)
	t.Cleanup(func() { must(t, r.stop()) })
	return r
}

func TestProcessesShareARateLimit(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, db, api := newMemory(t), openDB(t), newLimitedAPI(4)
		join := func() *running { // a wait that costs an attempt or is part of the timeout would make a dead letter
			return startLimited(t, tr, db, "single", func(ctx context.Context, e placed) error {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				return api.call(ctx, e)
			}, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}), bus.WithTimeout(time.Second))
		}
		first, _, began := join(), join(), time.Now()
		publishOrders(t, first, orders(), 1000, 1)
		await.Virtual(30 * time.Second)
		join()
		await.Virtual(30 * time.Second)
		if must(t, first.Shutdown(t.Context())); time.Since(began) > time.Minute {
			t.Error("the shutdown has waited for the rate limit")
		}
		await.Virtual(50 * time.Second)
		api.want(t, 1000, 1000)
	})
}

func TestProcessesShareARateLimitOnEachDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		tr, db, api := newMemory(t), d.Migrated(t, dialect.SetInbox), newLimitedAPI(10)
		stored := func(processes int) func() bool {
			return func() bool {
				var shares string
				return db.QueryRow(`SELECT shares FROM seambus_rates WHERE grp = 'fulfillment'`).Scan(&shares) == nil && strings.Count(shares, `"share"`) == processes
			}
		}
		first, second := startLimited(t, tr, db, "single", api.call), startLimited(t, tr, db, "single", api.call)
		publishOrders(t, first, orders(), 10, 1)
		await.That(t, "both have a share", stored(2))
		await.That(t, "all are handled", func() bool { return api.accepted.Load() == 10 })
		must(t, second.Shutdown(t.Context()))
	})
}

func TestEventsThatReachNoHandlerDoNotUseTheRate(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"single", "batch"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				tr, api := newMemory(t), newLimitedAPI(2)
				r := startLimited(t, tr, openDB(t), way, func(ctx context.Context, e placed) error {
					if e.OrderID == 0 {
						return bus.Permanent(errNoStock)
					}
					return api.call(ctx, e)
				}, bus.WithOnDead(bus.HoldKey))
				publishOrders(t, r, orders(), 3, 100)
				for n := range uint64(50) {
					held, duplicate, stale, ignored := placedEvent(0, 101+n), placedEvent(1, 100), placedEvent(2, 1+n), delivered{3}
					must(t, r.Publish(t.Context(), orders(), held, duplicate, stale, ignored))
				}
				await.Virtual(3 * time.Second)
				if api.want(t, 2, 2); tr.Held() > 0 {
					t.Errorf("%d events are still on the broker", tr.Held())
				}
			})
		})
	}
}

func TestRepeatedCallsUseTheRate(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, failure := range map[string]error{"divided and retried": errNoStock, "replayed": bus.RetryAfter(errNoStock, time.Hour)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				in, err := inbox.New(openDB(t))
				must(t, err)
				api := newLimitedAPI(16)
				b := newBus(t, newMemory(t, memory.WithStrict(memory.Kafka)), bus.WithInbox(in), bus.WithRateLimit(10),
					bus.WithBatchSize(8), bus.WithBatchWait(time.Second), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}), bus.WithOutageWait(0))
				bus.HandleBatch(b, orders(), "fulfillment", func(ctx context.Context, all []placed) error {
					for _, e := range all {
						_ = api.call(ctx, e)
					}
					return failure
				}, bus.Ignore[delivered]())
				r := start(t, b)
				publishOrders(t, r, orders(), 24, 1)
				await.Virtual(80 * time.Minute)
				api.want(t, 24*5, 24*8)
				must(t, r.stop())
			})
		})
	}
}

func TestTopicsOfAGroupShareItsRateLimitAndRespectAPause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, api, other := newBus(t, newMemory(t), bus.WithRateLimit(10)), newLimitedAPI(2), newLimitedAPI(2)
		shop, returns := event.NewTopic("shop", placed{}), event.NewTopic("returns", placed{})
		bus.Handle(b, shop, "billing", api.call)
		bus.Handle(b, returns, "billing", api.call)
		bus.Handle(b, shop, "mail", other.call)
		r := start(t, b)
		publishOrders(t, r, shop, 300, 1)
		publishOrders(t, r, returns, 300, 2)
		await.Virtual(10 * time.Second)
		api.want(t, 99, 100)
		other.want(t, 99, 100)

		must(t, errors.Join(b.Pause(shop, "billing"), b.Pause(shop, "mail")))
		await.Virtual(10 * time.Second)
		api.want(t, 199, 200)
		other.want(t, 99, 100)

		must(t, b.Resume(shop, "mail"))
		await.Virtual(10 * time.Second)
		other.want(t, 199, 201)
		must(t, r.stop())
	})
}

func TestAnOutageCostsNoEventUnderARateLimit(t *testing.T) {
	t.Parallel()
	for _, limit := range []float64{0.05, 10} {
		t.Run(fmt.Sprint(limit), func(t *testing.T) {
			t.Parallel()
			onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
				c := startCaller(t, tr, "single", downFor(time.Hour, errDown), bus.WithRateLimit(limit))
				publishOrders(t, c.running, orders(), 12, 1)
				await.Virtual(70 * time.Minute)
				c.want(t, 12, 0)
			})
		})
	}
}

func TestARateLimitIsCheckedAndDescribed(t *testing.T) {
	t.Parallel()
	for _, limit := range []float64{-1, math.NaN(), math.Inf(1)} {
		if _, err := bus.New(newMemory(t), bus.WithRateLimit(limit)); !errors.Is(err, bus.ErrConfig) {
			t.Errorf("%v: got %v", limit, err)
		}
	}
	b := newBus(t, newMemory(t))
	for i, limit := range []float64{2.5, 0, 7} {
		bus.Handle(b, event.NewTopic(fmt.Sprint("t", i), placed{}), "billing", newLimitedAPI(1).call, bus.WithRateLimit(limit))
	}
	if got := b.Describe().Subscriptions[0].RateLimit; got != 2.5 {
		t.Errorf("described as %v", got)
	}
	if got := fmt.Sprint(b.Run(t.Context())); !strings.Contains(got, "is 7, but t0/billing has 2.5") || strings.Contains(got, "t1") {
		t.Errorf("got %s", got)
	}
}

func TestOnlyARateLimitNeedsItsTable(t *testing.T) {
	t.Parallel()
	db := openDB(t)
	in, err := inbox.New(db)
	must(t, err)
	_, err = db.Exec(`DROP TABLE seambus_rates`)
	must(t, err)
	c := startCaller(t, newMemory(t), "single", downFor(0, nil), bus.WithInbox(in))
	publishOrders(t, c.running, orders(), 1, 1)
	await.That(t, "the event is handled", func() bool { return c.handled.Load() == 1 })

	b := newBus(t, newMemory(t), bus.WithInbox(in), bus.WithRateLimit(1))
	handlers["single"](b, orders(), downFor(0, nil))
	if got := fmt.Sprint(b.Run(t.Context())); !strings.Contains(got, "grant SELECT, INSERT and UPDATE on seambus_rates") {
		t.Errorf("got %s", got)
	}
}
