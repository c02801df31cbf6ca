package bus_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/time/rate"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

var errDown = errors.New("503 service unavailable")

// caller is a service whose handler calls another system.
type caller struct {
	*running

	letters
	failed, handled atomic.Int64
}

func startCaller(t *testing.T, tr *memory.Transport, way string, call func(context.Context, placed) error, opts ...bus.Option) *caller {
	t.Helper()
	c, done := new(caller), new(sync.Map)
	b := newBus(t, tr, append(opts, bus.WithDeadLetters(&c.letters))...)
	handlers[way](b, orders(), func(ctx context.Context, e placed) error {
		await.Work(2 * time.Millisecond)
		if err := call(ctx, e); err != nil {
			c.failed.Add(1)
			return err
		}
		if _, again := done.LoadOrStore(e, true); !again { // a batch may repeat a call
			c.handled.Add(1)
		}
		return nil
	})
	c.running = start(t, b)
	t.Cleanup(func() { must(t, c.stop()) })
	return c
}

func (c *caller) want(t *testing.T, handled int64, dead int) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.handled.Load() != handled || len(c.all) != dead {
		t.Errorf("%d handled and %d dead letters after %d failures, want %d and %d", c.handled.Load(), len(c.all), c.failed.Load(), handled, dead)
	}
}

func downFor(d time.Duration, err error) func(context.Context, placed) error {
	back := time.Now().Add(d)
	return func(context.Context, placed) error {
		if time.Now().Before(back) {
			return err
		}
		return nil
	}
}

func failsIf(bad func(order int64) bool) func(context.Context, placed) error {
	return func(_ context.Context, e placed) error {
		if bad(e.OrderID) {
			return errNoStock
		}
		return nil
	}
}

func TestAnHourOfOutageCostsFewCallsAndNoEvent(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for way, events := range map[string]int{"single": 100_000, "each": 500, "batch": 500} {
		if !testlevel.Soaking() {
			events = 100
		}
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				c := startCaller(t, newMemory(t), way, downFor(time.Hour, errDown))
				publishOrders(t, c.running, orders(), events, 1)
				await.Virtual(time.Hour + 2*time.Minute)
				c.want(t, int64(events), 0)
				if t.Log(c.failed.Load(), "calls during the outage"); c.failed.Load() >= 1000 {
					t.Error("want fewer than 1000")
				}
			})
		})
	}
}

// Four keys do not stop the subscription, so only the growing delay of each event limits the calls.
func TestAnHourOfOutageCostsEachOfAFewKeysFewCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys = 4
		c := startCaller(t, newMemory(t), "single", downFor(time.Hour, bus.Unavailable(errDown)))
		publishOrders(t, c.running, orders(), keys, 1)
		await.Virtual(time.Hour + 2*time.Minute)
		c.want(t, keys, 0)
		if t.Log(c.failed.Load(), "calls during the outage"); c.failed.Load() >= keys*300 {
			t.Error("want fewer than 300 for each key")
		}
	})
}

func TestAttemptsCountUntilTheFifthKeyFails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCaller(t, newMemory(t), "single", downFor(70*time.Minute, errDown))
		for order := range int64(6) {
			must(t, c.Publish(t.Context(), orders(), placedEvent(order, 1)))
			await.Virtual(10 * time.Minute)
		}
		await.Virtual(12 * time.Minute)
		c.want(t, 2, 4)
	})
}

func TestARunOfBadEventsDelaysGoodOnesByAMinuteAtMost(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	const bad = 1000
	for _, tc := range []struct {
		way         string
		concurrency int
		good        int64
		after       time.Duration
	}{{"single", 64, 1, 0}, {"single", 1, 1, 0}, {"single", 64, 20, 0}, {"single", 64, 20, 2 * time.Minute}, {"batch", 64, 1, 0}} {
		t.Run(fmt.Sprintf("%+v", tc), func(t *testing.T) {
			t.Parallel()
			onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
				c := startCaller(t, tr, tc.way, failsIf(func(order int64) bool { return order < bad }), bus.WithConcurrency(tc.concurrency))
				publishOrders(t, c.running, orders(), bad, 1)
				await.Virtual(tc.after)
				began := time.Now()
				for k := range tc.good {
					must(t, c.Publish(t.Context(), orders(), placedEvent(bad+k, 1)))
				}
				await.That(t, "the good events are handled", func() bool { return c.handled.Load() == tc.good })
				if t.Log("delayed by", time.Since(began)); time.Since(began) > time.Minute {
					t.Error("want at most a minute")
				}
			})
		})
	}
}

// Runs of five failures come by chance here. They must neither keep the subscription slow nor keep the
// bad events from becoming dead letters.
func TestBadEventsAmongGoodOnesAreNotAnOutage(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCaller(t, newMemory(t), "single", failsIf(func(order int64) bool { return order < 2000 && order/10%2 == 0 }))
		publishOrders(t, c.running, orders(), 2200, 1)
		await.Virtual(time.Minute)
		if n := c.handled.Load(); n != 1200 {
			t.Errorf("%d of 1200 good events were handled within a minute", n)
		}
		for k := range int64(900) { // without further successes, the last bad events would look like an outage
			must(t, c.Publish(t.Context(), orders(), placedEvent(2200+k, 1)))
			await.Virtual(time.Second)
		}
		c.want(t, 2100, 1000)
	})
}

func TestSingleSuccessesDuringAnOutageCostNoEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const waiting, minutes = 20, 30
		call := downFor(minutes*time.Minute, errDown)
		c := startCaller(t, newMemory(t), "single", func(ctx context.Context, e placed) error {
			if e.OrderID >= waiting { // it needs no call
				return nil
			}
			return call(ctx, e)
		})
		publishOrders(t, c.running, orders(), waiting, 1)
		for k := range int64(minutes) {
			await.Virtual(time.Minute)
			must(t, c.Publish(t.Context(), orders(), placedEvent(waiting+k, 1)))
		}
		await.Virtual(5 * time.Minute)
		c.want(t, waiting+minutes, 0)
	})
}

// Among many successes, only its error can tell that an event is not a bad one.
func TestOnlyUnavailableEventsOutlastAnOutageWhileOthersSucceed(t *testing.T) {
	t.Parallel()
	const waiting, others = 10, 360
	for name, tc := range map[string]struct {
		err  error
		dead int
	}{"a plain error": {errDown, waiting}, "Unavailable": {bus.Unavailable(errDown), 0}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				call := downFor(time.Hour, tc.err)
				c := startCaller(t, newMemory(t), "single", func(ctx context.Context, e placed) error {
					if e.OrderID >= waiting { // it needs no call
						return nil
					}
					return call(ctx, e)
				})
				publishOrders(t, c.running, orders(), waiting, 1)
				for k := range int64(others) {
					await.Virtual(time.Hour / others)
					must(t, c.Publish(t.Context(), orders(), placedEvent(waiting+k, 1)))
				}
				await.Virtual(5 * time.Minute)
				c.want(t, int64(waiting+others-tc.dead), tc.dead)
			})
		})
	}
}

func TestASystemThatKeepsCrashingCostsNoEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		answers, back := 0, time.Now().Add(time.Minute)
		c := startCaller(t, newMemory(t), "single", func(context.Context, placed) error {
			mu.Lock()
			defer mu.Unlock()
			if time.Now().Before(back) {
				return errDown
			}
			if answers++; answers%10 == 0 && answers <= 50 {
				back = time.Now().Add(3 * time.Minute)
			}
			return nil
		})
		publishOrders(t, c.running, orders(), 80, 1)
		await.Virtual(25 * time.Minute)
		c.want(t, 80, 0)
	})
}

func TestBadEventsBecomeDeadLettersAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		call, check := downFor(time.Minute, errDown), failsIf(func(order int64) bool { return order < 3 })
		c := startCaller(t, newMemory(t), "single", func(ctx context.Context, e placed) error { return errors.Join(call(ctx, e), check(ctx, e)) })
		publishOrders(t, c.running, orders(), 30, 1)
		await.Virtual(15 * time.Minute)
		c.want(t, 27, 3)
	})
}

func TestASubscriptionFindsTheRateThatASystemAccepts(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	for name, refusal := range map[string]error{"an error": errDown, "RetryAfter": bus.RetryAfter(errDown, time.Second), "Unavailable": bus.Unavailable(errDown)} {
		for _, api := range []struct {
			perSecond int
			windows   bool
		}{{10, false}, {10, true}, {5, false}, {2, true}, {1, false}} {
			if api.perSecond < 10 && name != "an error" {
				continue // the kind of the error does not change the pace
			}
			t.Run(fmt.Sprintf("%s, %+v", name, api), func(t *testing.T) {
				t.Parallel()
				synctest.Test(t, func(t *testing.T) {
					limit := rate.NewLimiter(rate.Limit(api.perSecond), api.perSecond)
					c := startCaller(t, newMemory(t), "single", func(context.Context, placed) error {
						now := time.Now()
						if api.windows {
							now = now.Truncate(time.Second)
						}
						if !limit.AllowN(now, 1) {
							return refusal
						}
						return nil
					})
					publishOrders(t, c.running, orders(), 1000, 1)
					await.Virtual(30 * time.Minute / time.Duration(api.perSecond))
					c.want(t, 1000, 0)
					if t.Log(c.failed.Load(), "calls refused"); c.failed.Load() > 300 {
						t.Error("want at most 300")
					}
				})
			})
		}
	}
}

func TestSettingsAndErrorsDecideWhetherAnOutageCostsAttempts(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	own, short := bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3}), bus.WithOutageWait(time.Minute)
	once := bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1})
	for name, tc := range map[string]struct {
		events, dead int
		err          error
		opts         []bus.Option
	}{
		"defaults":                 {20, 0, errDown, nil},
		"a short RetryAfter":       {20, 0, bus.RetryAfter(errDown, 10*time.Second), nil},
		"RetryAfter of a minute":   {20, 0, bus.RetryAfter(errDown, time.Minute), nil},
		"a longer RetryAfter":      {20, 20, bus.RetryAfter(errDown, time.Minute+time.Second), nil},
		"permanent errors":         {20, 20, bus.Permanent(bus.Unavailable(errDown)), nil},
		"five keys":                {5, 0, errDown, nil},
		"four keys":                {4, 4, errDown, nil},
		"turned off":               {20, 20, errDown, []bus.Option{bus.WithOutageWait(0)}},
		"longer than the wait":     {20, 20, errDown, []bus.Option{short}},
		"own policy":               {20, 0, errDown, []bus.Option{own}},
		"own policy, turned off":   {20, 20, errDown, []bus.Option{bus.WithOutageWait(0), own}},
		"one attempt":              {20, 20, errDown, []bus.Option{once}},
		"one attempt, turned on":   {20, 4, errDown, []bus.Option{bus.WithOutageWait(time.Hour), once}},
		"Unavailable, own policy":  {20, 0, bus.Unavailable(errDown), []bus.Option{own}},
		"Unavailable, one key":     {1, 0, bus.Unavailable(errDown), []bus.Option{own}},
		"Unavailable with a time":  {1, 0, bus.RetryAfter(bus.Unavailable(errDown), 2*time.Minute), []bus.Option{own}},
		"Unavailable for too long": {1, 1, bus.Unavailable(errDown), []bus.Option{short}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
				c := startCaller(t, tr, "single", downFor(10*time.Minute, tc.err), tc.opts...)
				publishOrders(t, c.running, orders(), tc.events, 1)
				await.Virtual(13 * time.Minute)
				c.want(t, int64(tc.events-tc.dead), tc.dead)
			})
		})
	}
}

// After the four hours, an event's ten attempts need up to 256 seconds.
func TestEventsWaitForAnOutageForFourHours(t *testing.T) {
	t.Parallel()
	for events, err := range map[int]error{5: errDown, 1: bus.Unavailable(errDown)} {
		synctest.Test(t, func(t *testing.T) {
			c := startCaller(t, newMemory(t), "single", downFor(24*time.Hour, err))
			publishOrders(t, c.running, orders(), events, 1)
			await.Virtual(4 * time.Hour)
			c.want(t, 0, 0)
			await.Virtual(6 * time.Minute)
			c.want(t, 0, events)
		})
	}
}

func TestHealthMetricsAndLogShowAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log, figures := new(await.Buffer), metricstest.New(t)
		c := startCaller(t, newMemory(t), "single", downFor(5*time.Minute, errDown),
			bus.WithMeterProvider(figures), bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
		publishOrders(t, c.running, orders(), 300, 1)
		await.Virtual(time.Minute)
		figures.Want(t, `seambus_bus_outage{group="fulfillment",topic="orders"} 1`)
		if problem := pausedPart(t, c.Bus); !strings.HasPrefix(problem, "outage since") || !strings.HasSuffix(problem, errDown.Error()) {
			t.Errorf("health says %q", problem)
		}
		await.Virtual(4 * time.Minute)
		await.That(t, "an event succeeds", func() bool { return c.handled.Load() > 0 })
		await.Virtual(time.Second)
		if n := c.handled.Load(); n > 10 {
			t.Errorf("%d calls in the first second after the outage, want a gradual start", n)
		}
		await.Virtual(time.Minute)
		figures.Want(t, `seambus_bus_outage{group="fulfillment",topic="orders"} 0`)
		if problem := pausedPart(t, c.Bus); problem != "" {
			t.Errorf("after the outage, health says %q", problem)
		}
		for _, line := range []string{"outage noticed", "outage is over", "back at full throughput"} {
			if n := strings.Count(log.String(), line); n != 1 {
				t.Errorf("the log has %q %d times, want once", line, n)
			}
		}
	})
}

func TestAShutdownDoesNotWaitForAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := startCaller(t, newMemory(t), "single", downFor(time.Hour, errDown))
		publishOrders(t, c.running, orders(), 300, 1)
		await.Virtual(3 * time.Second)
		began := time.Now()
		if must(t, c.Shutdown(t.Context())); time.Since(began) > 2*time.Millisecond {
			t.Errorf("the shutdown took %v, longer than a handler call", time.Since(began))
		}
	})
}

func TestAFewFailingKeysDoNotHideTheOthersOfTheirPartition(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const bad, queue, good = 6, 180, 30
		tr := newMemory(t, memory.WithStrict(memory.Kafka), memory.WithPartitions(1))
		c := startCaller(t, tr, "single", failsIf(func(order int64) bool { return order < bad }), bus.WithInbox(newFlow(t).in))
		for n := range uint64(queue) {
			publishOrders(t, c.running, orders(), bad, n+1)
		}
		for k := range int64(good) {
			must(t, c.Publish(t.Context(), orders(), placedEvent(bad+k, 1)))
		}
		await.That(t, "the other keys are handled", func() bool { return c.handled.Load() == good })
	})
}

// withBuffer returns a broker with one partition, on which so many events may wait for a group.
func withBuffer(t *testing.T, strict string, buffer int) *memory.Transport {
	t.Helper()
	settings := memory.Settings{Strict: strict, Partitions: 1, Lease: time.Minute, Buffer: buffer}
	tr, err := settings.Open(t.Context(), transport.Needs{})
	must(t, err)
	t.Cleanup(func() { must(t, tr.Close()) })
	return tr.(*memory.Transport)
}

// publishAside publishes in the background, because a full buffer makes the publisher wait.
func publishAside(t *testing.T, r *running, events []event.Event) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- r.Publish(t.Context(), orders(), events...) }()
	t.Cleanup(func() { must(t, <-done) })
}

func TestBadEventsThatFillAPartitionDoNotHideAGoodOne(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	t.Parallel()
	for name, c := range map[string]struct {
		bad    int64
		strict string
		buffer int
	}{
		"a full buffer":               {100, "", 30},
		"a full buffer, strict SQS":   {100, "sqs", 30},
		"a full buffer, strict Kafka": {100, "kafka", 30},
		"a full partition":            {1100, "kafka", 10_000},
	} {
		t.Run(name, func(t *testing.T) {
			if c.bad > 1000 {
				testlevel.Long(t)
			}
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				isBad := failsIf(func(order int64) bool { return order < c.bad })
				service := startCaller(t, withBuffer(t, c.strict, c.buffer), "single", isBad, bus.WithInbox(newFlow(t).in))
				var events []event.Event
				for order := range c.bad + 1 {
					events = append(events, placedEvent(order, 1))
				}
				publishAside(t, service.running, events)
				await.Virtual(time.Minute)
				if service.handled.Load() != 1 {
					t.Error("the good event was not handled within a minute")
				}
			})
		})
	}
}

func TestEventsThatMakeRoomInAnOutageKeepOrderAndAttempts(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	synctest.Test(t, func(t *testing.T) {
		const keys, each, heldKey = 40, 4, 0
		f, down := newFlow(t), downFor(2*time.Minute, errDown)
		var last [keys]atomic.Uint64
		var failed atomic.Int64
		b := newBus(t, withBuffer(t, "", 30), bus.WithInbox(f.in), bus.WithOnDead(bus.HoldKey), bus.WithConcurrency(4),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Second}), bus.WithOutageWait(time.Hour))
		handlers["single"](b, orders(), func(ctx context.Context, e placed) error {
			if e.OrderID == heldKey && e.N == 1 {
				return bus.Permanent(errNoStock)
			}
			if err := down(ctx, e); err != nil {
				failed.Add(1)
				return err
			}
			if before := last[e.OrderID].Swap(e.N); before != e.N-1 {
				t.Errorf("event %d of order %d follows event %d", e.N, e.OrderID, before)
			}
			return nil
		})
		r := start(t, b)
		var events []event.Event
		for n := range int64(keys * each) {
			events = append(events, placedEvent(n%keys, uint64(n/keys+1)))
		}
		publishAside(t, r, events)
		await.Virtual(time.Minute)
		if n, err := f.in.CountParked(t.Context(), inbox.Filter{}); err != nil || n < keys*each-30 {
			t.Errorf("the inbox has %d events, so the buffer is still full: %v", n, err)
		}
		await.Virtual(2 * time.Minute)
		must(t, r.stop())
		for order := 1; order < keys; order++ {
			if n := last[order].Load(); n != each {
				t.Errorf("order %d has %d of %d events", order, n, each)
			}
		}
		wantParked(t, f, "e-0.1:dead e-0.2:held e-0.3:held e-0.4:held ")
		if t.Log(failed.Load(), "calls during the outage"); failed.Load() > 100 {
			t.Error("want at most 100")
		}
	})
}

// The called system limits its calls, so the subscription keeps up only with whole batches.
func TestBatchesGrowAgainAfterAnOutage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const seconds, each = 60, 50
		b, limit, call := newBus(t, newMemory(t)), rate.NewLimiter(10, 10), downFor(2*time.Second, errDown)
		var handled atomic.Int64
		bus.HandleBatch(b, orders(), "search-index", func(ctx context.Context, all []placed) error {
			if await.Work(5 * time.Millisecond); call(ctx, all[0]) != nil || !limit.Allow() {
				return errDown
			}
			handled.Add(int64(len(all)))
			return nil
		}, bus.Ignore[delivered]())
		r := start(t, b)
		for n := range uint64(seconds) {
			publishOrders(t, r, orders(), each, n+1)
			await.Virtual(time.Second)
		}
		if must(t, r.stop()); handled.Load() != seconds*each {
			t.Errorf("%d of %d events were handled", handled.Load(), seconds*each)
		}
	})
}

func TestAHandlerThatPollsIsNotStoppedForLong(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var polls [300]atomic.Int32
		c := startCaller(t, newMemory(t), "single", func(_ context.Context, e placed) error {
			if polls[e.OrderID].Add(1) <= 3 {
				return bus.RetryAfter(errNoStock, 10*time.Second)
			}
			return nil
		})
		publishOrders(t, c.running, orders(), len(polls), 1)
		await.Virtual(5 * time.Minute)
		c.want(t, int64(len(polls)), 0)
	})
}
