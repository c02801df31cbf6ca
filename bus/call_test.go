package bus_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// carrier is the system that a first step calls. Its result is the number of the call.
type carrier struct {
	mu    sync.Mutex
	calls []string
	// during runs in each call, and inStore after the effect is written. Each may be nil.
	during  func(context.Context, placed) error
	inStore func(ctx context.Context, e placed, call int) error
}

func (c *carrier) buy(ctx context.Context, e placed) (int, error) {
	c.mu.Lock()
	c.calls = append(c.calls, name(e))
	n := len(c.calls)
	c.mu.Unlock()
	if c.during != nil {
		return n, c.during(ctx, e)
	}
	return n, nil
}

func (c *carrier) store(ctx context.Context, e placed, call int) error {
	if err := insertEffect(ctx, e); err != nil || c.inStore == nil {
		return err
	}
	return c.inStore(ctx, e, call)
}

func (c *carrier) serve(t *testing.T, f *flow, opts ...bus.Option) *running {
	t.Helper()
	b := newBus(t, f.tr, append(opts, bus.WithInbox(f.in))...)
	bus.Subscribe(b, f.topic, "labels", bus.Call(c.buy, c.store), bus.Ignore[delivered]())
	return start(t, b)
}

func (c *carrier) want(t *testing.T, want string) {
	t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if got := strings.Join(c.calls, " "); got != want {
		t.Errorf("calls %q, want %q", got, want)
	}
}

func (r *running) send(t *testing.T, f *flow, events ...placed) {
	t.Helper()
	for _, e := range events {
		if err := r.Publish(t.Context(), f.topic, e); err != nil {
			t.Fatal(err)
		}
	}
}

func (r *running) mustStop(t *testing.T) {
	t.Helper()
	if err := r.stop(); err != nil {
		t.Error(err)
	}
}

func TestCopiesStaleAndHeldEventsCauseNoCallOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		bad := new(broken)
		bad.set("1.4", true)
		c := &carrier{during: func(_ context.Context, e placed) error {
			if bad.is(e) {
				return bus.Permanent(errNoStock)
			}
			return nil
		}}
		r := c.serve(t, f, bus.WithOnDead(bus.HoldKey))
		r.send(t, f, placedEvent(1, 2), placedEvent(1, 2), placedEvent(1, 1), placedEvent(1, 4), placedEvent(1, 5), placedEvent(1, 4))
		settled(t, f)
		c.want(t, "1.2 1.4")
		wantEffects(t, f, "1.2")
		wantParked(t, f, "e-1.4:dead e-1.5:held ")
		if s := f.in.Stats(); s.Stale != 1 || s.Duplicates != 2 {
			t.Errorf("%+v, want one stale event and two copies", s)
		}

		bad.set("1.4", false)
		order := operator
		order.Filter.ID = "e-1.4"
		if _, err := f.in.Redrive(t.Context(), order); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the held events are handled", func() bool { return f.in.Stats().Handled == 3 })
		r.mustStop(t)
		c.want(t, "1.2 1.4 1.4 1.5")
		wantEffects(t, f, "1.2 1.4 1.5")
	})
}

func TestFirstStepsHoldNoConnectionOnEachDatabase(t *testing.T) {
	t.Parallel()
	const atOnce = 40
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		db.SetMaxOpenConns(4)
		withEffects(t, db)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		f, answer := &flow{db: db, in: in, tr: newMemory(t), topic: orders()}, make(chan struct{})
		var inside atomic.Int64
		c := &carrier{during: func(context.Context, placed) error {
			if inside.Add(1) > atOnce {
				t.Error("more calls than the concurrency allows")
			}
			defer inside.Add(-1)
			<-answer
			return nil
		}}
		r := c.serve(t, f, bus.WithConcurrency(atOnce), bus.WithTimeout(time.Hour))
		for order := range int64(2 * atOnce) {
			r.send(t, f, placedEvent(order, 1))
		}
		await.That(t, "all calls run", func() bool { return inside.Load() == atOnce })
		await.That(t, "no connection is in use", func() bool { return db.Stats().InUse == 0 })
		close(answer)
		settled(t, f)
		r.mustStop(t)
		if n := countRows(t, f, "effects"); n != 2*atOnce || len(c.calls) != n {
			t.Errorf("%d effects and %d calls, want %d", n, len(c.calls), 2*atOnce)
		}
	})
}

// The second process gets the event while the first one still calls.
func TestRacingProcessesCallWithOneKeyAndOneCommitsOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		keys, answer := make(chan string, 2), make(chan struct{})
		c := &carrier{during: func(ctx context.Context, _ placed) error {
			keys <- bus.IdempotencyKey(ctx)
			<-answer
			return nil
		}}
		other := *f
		other.tr = newMemory(t)
		a, b := c.serve(t, f), c.serve(t, &other)
		a.send(t, f, placedEvent(1, 1))
		b.send(t, f, placedEvent(1, 1))
		if one, two := await.Receive(t, "a call", keys), await.Receive(t, "another call", keys); one != two || !strings.HasSuffix(one, "e-1.1") {
			t.Errorf("keys %q and %q", one, two)
		}
		close(answer)
		settled(t, f)
		settled(t, &other)
		a.mustStop(t)
		b.mustStop(t)
		wantEffects(t, f, "1.1")
	})
}

// The event must not return to the broker meanwhile, because another process could get it.
func TestResultWaitsInItsDeliveryForTheDatabase(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		d, proxy := dialecttest.Behind(t, d)
		db := d.Migrated(t, dialect.SetInbox)
		withEffects(t, db)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		f := &flow{db: db, in: in, tr: newMemory(t, memory.WithLease(time.Hour)), topic: orders()}
		c := &carrier{during: func(context.Context, placed) error { proxy.Cut(); return nil }}
		var deliveries atomic.Int64
		var log await.Buffer
		r := c.serve(t, f, bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))), bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) { deliveries.Add(1); return next(msg) }
		}))
		db.SetMaxIdleConns(0) // so that the first error is that of a new connection
		r.send(t, f, placedEvent(1, 1))
		await.That(t, "the bus waits for the database", func() bool {
			err := r.Health(t.Context())
			return err != nil && proxy.Refused() > 10 && strings.Contains(log.String(), "database unavailable")
		})
		proxy.Restore()
		settled(t, f)
		r.mustStop(t)
		c.want(t, "1.1")
		wantEffects(t, f, "1.1")
		if n := deliveries.Load(); n != 1 {
			t.Errorf("%d deliveries, want 1", n)
		}
	})
}

// In a switchover the old connections end, and new ones work at once, so the probe finds no outage.
func TestResultStaysInItsDeliveryAfterLostConnectionsOnEachServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		withEffects(t, db)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		f := &flow{db: db, in: in, tr: newMemory(t, memory.WithLease(time.Hour)), topic: orders()}
		var deliveries, calls, steps atomic.Int64
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) { deliveries.Add(1); return next(msg) }
		}))
		bus.Subscribe(b, f.topic, "fulfillment", bus.Ignore[delivered](), bus.Call(
			func(context.Context, placed) (int64, error) { return calls.Add(1), nil },
			func(ctx context.Context, e placed, _ int64) error {
				if steps.Add(1) <= 2 {
					_, _ = inbox.Tx(ctx).ExecContext(ctx, failures[d.Name]["disconnect"])
				}
				return insertEffect(ctx, e)
			}))
		r := start(t, b)
		r.send(t, f, placedEvent(1, 1))
		settled(t, f)
		r.mustStop(t)
		wantEffects(t, f, "1.1")
		if deliveries.Load() != 1 || calls.Load() != 1 {
			t.Errorf("%d deliveries and %d calls, want one of each", deliveries.Load(), calls.Load())
		}
	})
}

func TestOnlyAnErrorOfTheSecondStepItselfRepeatsTheCall(t *testing.T) {
	t.Parallel()
	for what, tc := range map[string]struct {
		fail  func(context.Context) error
		calls string
	}{
		"its own error": {func(context.Context) error { return errNoStock }, "1.1 1.1"},
		"a later time":  {func(context.Context) error { return bus.RetryAfter(errNoStock, time.Second) }, "1.1 1.1"},
		"a panic":       {func(context.Context) error { panic("broken") }, "1.1 1.1"},
		"a short body":  {func(context.Context) error { return io.ErrUnexpectedEOF }, "1.1 1.1"},
		"a deadline":    {func(context.Context) error { return context.DeadlineExceeded }, "1.1 1.1"},
		"a lock":        {func(context.Context) error { return errors.New("database is locked") }, "1.1"},
		"a timeout":     {func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, "1.1"},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFlow(t)
				var results []int
				c := &carrier{inStore: func(ctx context.Context, _ placed, call int) error {
					if results = append(results, call); len(results) == 1 {
						return tc.fail(ctx)
					}
					return nil
				}}
				r := c.serve(t, f)
				r.send(t, f, placedEvent(1, 1))
				await.Virtual(10 * time.Minute)
				r.mustStop(t)
				c.want(t, tc.calls)
				wantEffects(t, f, "1.1")
				if want := []int{1, len(c.calls)}; !slices.Equal(results, want) {
					t.Errorf("the second step got the results of the calls %v, want %v", results, want)
				}
			})
		})
	}
}

func TestRedriveBeginsWithANewCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		c := &carrier{inStore: func(_ context.Context, _ placed, call int) error {
			if call == 1 {
				return errors.New("database is locked")
			}
			return nil
		}}
		r := c.serve(t, f, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}))
		r.send(t, f, placedEvent(1, 1))
		await.Virtual(time.Hour)
		c.want(t, "1.1")
		order := operator
		order.Filter.Group = "labels"
		if _, err := f.in.Redrive(t.Context(), order); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Hour)
		r.mustStop(t)
		c.want(t, "1.1 1.1")
		wantEffects(t, f, "1.1")
	})
}

func TestStopWaitsForBothStepsAndCancelsACallAtItsDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		var attempts []int
		c := &carrier{during: func(ctx context.Context, e placed) error {
			takes := 5 * time.Second
			if e.OrderID == 2 {
				takes, attempts = time.Hour, append(attempts, middleware.Attempt(ctx))
			}
			select {
			case <-time.After(takes):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}}
		opts := []bus.Option{
			bus.WithDrainTimeout(10 * time.Second), bus.WithTimeout(2 * time.Hour), bus.WithDurableAttempts(),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}),
		}
		r := c.serve(t, f, opts...)
		r.send(t, f, placedEvent(1, 1), placedEvent(2, 1), placedEvent(1, 2))
		await.Virtual(time.Second)
		if err := r.stop(); err == nil {
			t.Error("the stop has not reported the cancelled call")
		}
		wantEffects(t, f, "1.1")
		if len(c.calls) != 2 {
			t.Errorf("calls %v: one has begun after the stop", c.calls)
		}

		r = c.serve(t, f, opts...)
		await.Virtual(time.Hour + time.Minute)
		r.mustStop(t)
		wantEffects(t, f, "1.1 1.2 2.1")
		if !slices.Equal(attempts, []int{1, 1}) {
			t.Errorf("attempts %v, want the first one twice", attempts)
		}
	})
}

func TestEachStepHasTheTimeoutAndBothAreOneAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		work := func(ctx context.Context, e placed) error {
			await.Work(time.Duration(e.OrderID) * 40 * time.Second)
			return ctx.Err()
		}
		c := &carrier{during: work, inStore: func(ctx context.Context, e placed, _ int) error { return work(ctx, e) }}
		r := c.serve(t, f, bus.WithTimeout(time.Minute), bus.WithRetry(threeAttempts))
		r.send(t, f, placedEvent(2, 1))
		await.Virtual(10 * time.Minute)
		r.send(t, f, placedEvent(1, 1))
		await.Virtual(10 * time.Minute)
		r.mustStop(t)
		c.want(t, "2.1 2.1 2.1 1.1")
		wantEffects(t, f, "1.1")
		wantParked(t, f, "e-2.1:dead ")
	})
}

func TestRateLimitCountsEachCallOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, made := newFlow(t), new(atomic.Int64)
		b := newBus(t, f.tr, bus.WithRateLimit(2))
		bus.Subscribe(b, f.topic, "labels", bus.Ignore[delivered](), bus.Call(func(context.Context, placed) (any, error) {
			return made.Add(1), errNoStock
		}, nil), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		r := start(t, b)
		for order := range int64(100) {
			r.send(t, f, placedEvent(order, 1))
		}
		await.Virtual(10 * time.Second)
		r.mustStop(t)
		if n := made.Load(); n < 19 || n > 22 {
			t.Errorf("%d calls in ten seconds, want about 20", n)
		}
	})
}

func TestRateLimitCountsEachAttemptWithTwoStepsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, calls, stores := newFlow(t), new(atomic.Int64), new(atomic.Int64)
		b := newBus(t, f.tr, bus.WithRateLimit(2), bus.WithTimeout(time.Millisecond), bus.WithOutageWait(0))
		bus.Subscribe(b, f.topic, "labels", bus.Ignore[delivered](), bus.Call(
			func(context.Context, placed) (*atomic.Bool, error) {
				calls.Add(1)
				return new(atomic.Bool), nil
			},
			func(ctx context.Context, _ placed, tried *atomic.Bool) error {
				if stores.Add(1); !tried.Swap(true) {
					<-ctx.Done() // after a timeout the next attempt gets the same result
				}
				return ctx.Err()
			},
		))
		r := start(t, b)
		for order := range int64(100) {
			r.send(t, f, placedEvent(order, 1))
		}
		await.Virtual(80 * time.Second)
		r.mustStop(t)
		if n := stores.Load(); n < 159 || n > 161 {
			t.Errorf("%d attempts in 80 seconds, want about 160", n)
		}
		if calls.Load() == stores.Load() {
			t.Error("no attempt has used the result of an earlier one")
		}
	})
}

func TestSecondStepIsOptionalAndRecordsFollowUpEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, mails := newFlow(t), new(atomic.Int64)
		var inner []bool
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithOutbox(f.box))
		bus.Subscribe(b, f.topic, "labels", bus.Ignore[delivered](), bus.Call(
			func(context.Context, placed) (int64, error) { return 7, nil },
			func(ctx context.Context, _ placed, id int64) error {
				return f.box.Record(ctx, inbox.Tx(ctx), f.topic, delivered{OrderID: id})
			},
		), bus.WithInnerMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				inner = append(inner, inbox.Tx(msg.Context()) != nil)
				return next(msg)
			}
		}))
		bus.Subscribe(b, f.topic, "mail", bus.Ignore[placed](), bus.Call(func(_ context.Context, e delivered) (int64, error) {
			return mails.Add(e.OrderID), nil
		}, nil))
		r := start(t, b)
		r.send(t, f, placedEvent(1, 1), placedEvent(1, 1))
		await.Virtual(time.Minute)
		r.mustStop(t)
		if n := mails.Load(); n != 7 || f.in.Stats().Handled != 2 {
			t.Errorf("mails %d, %+v; want one mail for order 7, and two handled events", n, f.in.Stats())
		}
		if !slices.Equal(inner, []bool{true}) {
			t.Errorf("the inner middleware ran with a transaction: %v, want once", inner)
		}
	})
}

func TestTransactionInTheFirstStepGivesAClearError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		uses := []func(context.Context, placed) error{
			insertEffect,
			func(ctx context.Context, _ placed) error {
				return f.box.Record(ctx, inbox.Tx(ctx), f.topic, delivered{})
			},
			func(ctx context.Context, _ placed) error {
				_, err := f.box.Cancel(ctx, inbox.Tx(ctx), f.topic, "a")
				return err
			},
			func(ctx context.Context, _ placed) error { _, err := pgxinbox.Tx(ctx); return err },
		}
		c := &carrier{during: func(ctx context.Context, e placed) error { return uses[e.OrderID](ctx, e) }}
		r := c.serve(t, f, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		for order := range uses {
			r.send(t, f, placedEvent(int64(order), 1))
		}
		await.Virtual(time.Minute)
		r.mustStop(t)
		all, err := f.in.Parked(t.Context(), inbox.Filter{})
		if err != nil || len(all) != len(uses) {
			t.Fatalf("%d dead letters, %v", len(all), err)
		}
		for _, p := range all {
			if !strings.Contains(p.Reason, "the first step of bus.Call has no transaction") {
				t.Errorf("%s: %s", p.ID, p.Reason)
			}
		}
	})
}

type brokenValue struct{}

func (brokenValue) Value() (driver.Value, error) { panic("broken value") }

func TestFirstStepThatPanicsInItsOwnTransactionKeepsItsError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFlow(t)
		own, err := sql.Open("sqlite", ":memory:")
		if err != nil {
			t.Fatal(err)
		}
		defer own.Close()
		c := &carrier{during: func(ctx context.Context, _ placed) error {
			tx, err := own.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			_, err = tx.ExecContext(ctx, "SELECT ?", brokenValue{})
			return errors.Join(err, tx.Rollback())
		}}
		r := c.serve(t, f, bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		r.send(t, f, placedEvent(1, 1))
		await.Virtual(time.Minute)
		r.mustStop(t)
		all, err := f.in.Parked(t.Context(), inbox.Filter{})
		if err != nil || len(all) != 1 || !strings.Contains(all[0].Reason, "broken value") {
			t.Errorf("got the dead letters %+v, %v", all, err)
		}
	})
}

func TestCallWithoutAFirstStepIsRefused(t *testing.T) {
	t.Parallel()
	b := newBus(t, newMemory(t))
	bus.Subscribe(b, orders(), "labels", bus.Call(nil, new(carrier).store), bus.Ignore[delivered]())
	if err := b.Run(t.Context()); !strings.Contains(fmt.Sprint(err), "first step of the handler of bus_test.placed is nil") {
		t.Errorf("got %v", err)
	}
}
