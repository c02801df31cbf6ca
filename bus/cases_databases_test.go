package bus_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	watermill "github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

// onEachDatabase runs a test with an inbox on each database, in real time.
func onEachDatabase(t *testing.T, test func(t *testing.T, f *flow, of dialect.Name)) {
	t.Helper()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		withEffects(t, db)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		test(t, &flow{db: db, in: in, tr: newMemory(t, memory.WithLease(50*time.Millisecond)), topic: orders()}, d.Name)
	})
}

// settled waits until every delivery is acknowledged.
func settled(t *testing.T, f *flow) {
	t.Helper()
	await.That(t, "every delivery is acknowledged", func() bool { return f.tr.Held() == 0 })
}

var threeAttempts = middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Millisecond}

// added returns middleware that users may add to the chain, in each order. The keys are the names
// of the groups that have it.
func added(t *testing.T, store event.DeadLetters) map[string]bus.SharedOption {
	t.Helper()
	retry, err := middleware.Retry(threeAttempts)
	if err != nil {
		t.Fatal(err)
	}
	dead := middleware.DeadLetter(store)
	return map[string]bus.SharedOption{
		"nothing":                 bus.WithMiddleware(),
		"retry-around-dead":       bus.WithMiddleware(retry, dead),
		"dead-around-retry":       bus.WithMiddleware(dead, retry),
		"inner-retry-around-dead": bus.WithInnerMiddleware(retry, dead),
		"inner-dead-around-retry": bus.WithInnerMiddleware(dead, retry),
	}
}

// calls counts handler calls by group.
type calls struct {
	mu sync.Mutex
	by map[string]int
}

func (c *calls) add(group string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by == nil {
		c.by = make(map[string]int)
	}
	c.by[group]++
	return c.by[group]
}

// If an attempt fails or its process crashes, the inbox must not keep the event's id. Otherwise the
// next attempt would be dropped as a duplicate. This must hold for a retry inside the inbox and
// outside it.
func TestFailedAttemptsDoNotStoreTheIDOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		var made calls
		var vanished atomic.Int32
		groups := added(t, f.in)
		serve := func() *running {
			b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(threeAttempts))
			for group, with := range groups {
				bus.Handle(b, f.topic, group, func(ctx context.Context, e placed) error {
					if err := insertEffect(ctx, e); err != nil {
						return err
					}
					switch made.add(group) {
					case 1, 2:
						return errNoStock
					case 3:
						f.tr.Crash(group)
						vanished.Add(1)
					}
					return nil
				}, bus.Ignore[delivered](), with)
			}
			return start(t, b)
		}
		r := serve()
		if err := r.Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		await.That(t, "every group is at its third attempt", func() bool { return int(vanished.Load()) == len(groups) })
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		r = serve()
		settled(t, f)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		for group := range groups {
			if made.by[group] != 4 {
				t.Errorf("%s: %d calls, want two that fail, one that vanishes and one", group, made.by[group])
			}
		}
		if n := countRows(t, f, "effects"); n != len(groups) || f.in.Stats().Duplicates != 0 {
			t.Errorf("%d effects, %+v; want one for each of %d groups and no duplicate", n, f.in.Stats(), len(groups))
		}
	})
}

// With any added middleware, an event has as many attempts as the policy allows, then becomes one
// dead letter, and has no effect.
func TestAddedMiddlewareDoesNotChangeAttemptsOrDeadLettersOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		var made calls
		groups := added(t, f.in)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(threeAttempts))
		for group, with := range groups {
			bus.Handle(b, f.topic, group, func(ctx context.Context, e placed) error {
				made.add(group)
				return errors.Join(insertEffect(ctx, e), errNoStock)
			}, bus.Ignore[delivered](), with)
		}
		r := start(t, b)
		if err := b.Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		settled(t, f)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		for group := range groups {
			all, err := f.in.Parked(t.Context(), inbox.Filter{Group: group})
			if err != nil || made.by[group] != 3 || len(all) != 1 || all[0].Attempts != 3 || all[0].Reason != errNoStock.Error() {
				t.Errorf("%s: %d calls, dead letters %+v, %v; want 3 and one that says so", group, made.by[group], all, err)
			}
		}
		wantEffects(t, f, "")
	})
}

// strict is a store of dead letters. It fails the test if the context of Put has ended, has no
// deadline, or has a deadline less than a second after began.
type strict struct {
	event.DeadLetters
	t     *testing.T
	began time.Time
}

func (s strict) Put(ctx context.Context, letter *event.DeadLetter) error {
	at, ok := ctx.Deadline()
	if !ok || ctx.Err() != nil {
		s.t.Errorf("%s: the letter was to be written by %v (%t), %v", letter.Group, at, ok, ctx.Err())
	}
	await.NotEarly(s.t, letter.Group+": the deadline of the letter", s.began, at, time.Second)
	return s.DeadLetters.Put(ctx, letter)
}

// doublingTimeout is Watermill's timeout, twice as long for each delivery. Outside the inbox it also
// limits the claim, which must succeed at last on a machine of any speed.
func doublingTimeout(first time.Duration) message.HandlerMiddleware {
	var deliveries atomic.Int64
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			return watermill.Timeout(first << (deliveries.Add(1) - 1))(next)(msg)
		}
	}
}

// If a handler times out, its event becomes a dead letter and is acknowledged. The dead letter is
// written with a new deadline. This must also work with Watermill's timeout, which leaves the
// cancelled context in the message.
func TestDeadLetterAfterATimeoutHasItsOwnDeadlineOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		const brief = 50 * time.Millisecond
		groups := map[string]bus.SharedOption{
			"own":             bus.WithTimeout(brief),
			"watermill":       bus.WithMiddleware(doublingTimeout(brief)),
			"watermill-inner": bus.WithInnerMiddleware(watermill.Timeout(brief)),
		}
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDeadLetters(strict{f.in, t, time.Now()}), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		for group, with := range groups {
			bus.Handle(b, f.topic, group, func(ctx context.Context, _ placed) error {
				<-ctx.Done()
				return ctx.Err()
			}, bus.Ignore[delivered](), with)
		}
		r := start(t, b)
		if err := b.Publish(t.Context(), f.topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		settled(t, f)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		for group := range groups {
			if n, err := f.in.CountParked(t.Context(), inbox.Filter{Group: group, State: inbox.StateDead}); err != nil || n != 1 {
				t.Errorf("%s: %d dead letters, %v", group, n, err)
			}
		}
	})
}

// Retries, dead letters and redrives keep id, key, trace and time. A redriven event is not dropped
// as a duplicate.
func TestRetryDeadLetterAndRedriveKeepAttributesOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		seen := make(chan string, 10)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithRetry(threeAttempts),
			bus.WithMiddleware(looking(func(msg *message.Message) { seen <- describe(msg) })))
		var made calls
		bus.Handle(b, f.topic, "fulfillment", func(ctx context.Context, e placed) error {
			switch made.add("") {
			case 1:
				return errNoStock
			case 2:
				return bus.Permanent(errNoStock)
			}
			return insertEffect(ctx, e)
		}, bus.Ignore[delivered]())
		r := start(t, b)
		m := envelope("e-1", "k", 9)
		want := describe(m)
		if err := f.tr.Publisher().Publish("orders", m); err != nil {
			t.Fatal(err)
		}
		settled(t, f)
		if all, err := f.in.Parked(t.Context(), inbox.Filter{}); err != nil || len(all) != 1 || describe(all[0].Message) != want {
			t.Errorf("parked %+v, %v; want %s", all, err, want)
		}
		if out, err := f.in.Redrive(t.Context(), operator); err != nil || out.Done != 1 || out.Duplicates != 0 {
			t.Fatalf("%+v, %v", out, err)
		}
		await.That(t, "the redriven event is handled", func() bool { return countRows(t, f, "effects") == 1 })
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		close(seen)
		n := 0
		for got := range seen {
			if n++; got != want {
				t.Errorf("the handler was given %s, want %s", got, want)
			}
		}
		if n != 3 {
			t.Errorf("%d deliveries, want 3", n)
		}
		wantParked(t, f, "")
	})
}

// The bus is stopped at once while twenty events are in flight, and only one attempt is allowed. No
// event becomes a dead letter, the interrupted attempts are not counted, and the next bus handles
// all events.
func TestShutdownCountsNoAttemptOnEachDatabase(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]bus.Option{"attempts in memory": nil, "durable attempts": {bus.WithDurableAttempts()}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEachDatabase(t, func(t *testing.T, f *flow, of dialect.Name) { stopInFlight(t, f, of, opts) })
		})
	}
}

func stopInFlight(t *testing.T, f *flow, of dialect.Name, opts []bus.Option) {
	t.Helper()
	const events = 20
	opts = append(opts, bus.WithInbox(f.in), bus.WithConcurrency(events), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
	serve := func(handle func(context.Context, placed) error) *running {
		b := newBus(t, f.tr, opts...)
		bus.Handle(b, f.topic, "fulfillment", handle, bus.Ignore[delivered]())
		return start(t, b)
	}
	var inFlight atomic.Int32
	r := serve(func(ctx context.Context, e placed) error {
		err := insertEffect(ctx, e)
		inFlight.Add(1)
		<-ctx.Done()
		return errors.Join(err, ctx.Err())
	})
	for i := range int64(events) {
		if err := r.Publish(t.Context(), f.topic, placedEvent(i, 1)); err != nil {
			t.Fatal(err)
		}
	}
	want := int32(events)
	if of == dialect.SQLite {
		want = 1 // SQLite has one writer, so the other handlers wait for their transaction
	}
	await.That(t, fmt.Sprint(want, " handlers run"), func() bool { return inFlight.Load() == want })
	now, cancel := context.WithCancel(t.Context())
	cancel()
	if err := r.Shutdown(now); !errors.Is(err, bus.ErrDrain) {
		t.Errorf("Shutdown = %v, want ErrDrain", err)
	}
	wantParked(t, f, "")
	wantEffects(t, f, "")
	r = serve(func(ctx context.Context, e placed) error {
		if n := middleware.Attempt(ctx); n != 1 {
			t.Errorf("%s: attempt %d, want the first", name(e), n)
		}
		return insertEffect(ctx, e)
	})
	settled(t, f)
	if err := r.stop(); err != nil {
		t.Error(err)
	}
	wantParked(t, f, "")
	if n := countRows(t, f, "effects"); n != events {
		t.Errorf("%d effects, want %d", n, events)
	}
}
