package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	failed "github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport/memory"
)

func publishOrders(t *testing.T, r *running, topic *event.Topic, orders int, n uint64) {
	t.Helper()
	var all []event.Event
	for k := range orders {
		all = append(all, placedEvent(int64(k), n))
	}
	if err := r.Publish(t.Context(), topic, all...); err != nil {
		t.Fatal(err)
	}
}

// If a batch handler fails, the bus finds the events that cause the error by dividing the batch, or
// the handler names them. The other events of the batch are handled at once.
func TestABadEventDoesNotHoldItsBatchOnEveryMode(t *testing.T) {
	t.Parallel()
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		dead, topic := new(letters), orders()
		b := newBus(t, tr, bus.WithDeadLetters(dead))
		var mu sync.Mutex
		handled, calls := make(map[int64]int), 0
		bus.HandleBatch(b, topic, "search-index", func(ctx context.Context, all []placed) error {
			mu.Lock()
			defer mu.Unlock()
			calls++
			if _, one := event.FromContext(ctx); one {
				t.Error("the context belongs to one event")
			}
			failed := make(bus.BatchError)
			for i, e := range all {
				switch e.OrderID {
				case 3, 4:
					failed[i] = bus.Permanent(errNoStock)
				case 17:
					return bus.Permanent(errNoStock)
				}
			}
			if len(failed) > 0 {
				return failed
			}
			for _, e := range all {
				handled[e.OrderID]++
			}
			return nil
		}, bus.Ignore[delivered](), bus.WithBatchSize(64))
		r := start(t, b)
		publishOrders(t, r, topic, 100, 1)
		await.Virtual(time.Second)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		var given []string
		for _, letter := range dead.all {
			given = append(given, letter.ID)
		}
		if slices.Sort(given); strings.Join(given, " ") != "e-17.1 e-3.1 e-4.1" {
			t.Errorf("dead letters of %v", given)
		}
		for k := range int64(100) {
			if k != 3 && k != 4 && k != 17 && handled[k] != 1 {
				t.Errorf("order %d was handled %d times", k, handled[k])
			}
		}
		if calls > 40 { // ten receives of the strict SQS mode at worst, and log2(64) divisions
			t.Errorf("%d calls for 100 events", calls)
		}
	})
}

// A handler may copy the result of each item of a bulk call into a BatchError. If no item failed, the
// batch is handled. But an error that only wraps an empty BatchError is a failure.
func TestOnlyAnEmptyBatchErrorIsSuccess(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		result error
		dead   int
	}{
		"nil":                           {bus.BatchError(nil), 0},
		"only nil errors":               {bus.BatchError{0: nil, 1: nil}, 0},
		"joined":                        {errors.Join(bus.BatchError{}, bus.BatchError{1: nil}), 0},
		"joined twice":                  {errors.Join(errors.Join(bus.BatchError{}), bus.BatchError{}), 0},
		"wrapped":                       {fmt.Errorf("cluster is down: %w", bus.BatchError{}), 10},
		"two wrapped":                   {fmt.Errorf("%w, %w", bus.BatchError{}, bus.BatchError{}), 10},
		"wrapped and joined":            {errors.Join(bus.BatchError{}, fmt.Errorf("cluster is down: %w", bus.BatchError{})), 10},
		"permanent":                     {bus.Permanent(bus.BatchError{}), 10},
		"with a delay":                  {bus.RetryAfter(bus.BatchError{}, time.Minute), 10},
		"of events that do not exist":   {bus.BatchError{-1: errNoStock, 10: errNoStock}, 10},
		"joined with an error":          {errors.Join(bus.BatchError{}, errNoStock), 10},
		"an error that may wrap others": {new(selfish), 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f, dead := newFlow(t), new(letters)
				once := bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1})
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDeadLetters(dead), once)
				handle := func(context.Context, []placed) error { return tc.result }
				bus.HandleBatch(b, f.topic, "search-index", handle, bus.Ignore[delivered](), bus.WithBatchSize(10))
				r := start(t, b)
				publishOrders(t, r, f.topic, 10, 1)
				settled(t, f)
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
				if handled := int(f.in.Stats().Handled); len(dead.all) != tc.dead || handled != 10-tc.dead {
					t.Errorf("%d dead letters and %d handled, want %d and %d", len(dead.all), handled, tc.dead, 10-tc.dead)
				}
			})
		})
	}
}

// errors.Is never returns for an error that wraps itself. In a BatchError, too, it must not block the
// subscription.
func TestABatchErrorMayContainAnErrorThatWrapsItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dead, topic := new(letters), orders()
		b := newBus(t, newMemory(t), bus.WithDeadLetters(dead), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		bus.HandleBatch(b, topic, "search-index", bus.Each(func(context.Context, placed) error { return unprintable(5) }), bus.Ignore[delivered]())
		r := start(t, b)
		publishOrders(t, r, topic, 3, 1)
		await.Virtual(time.Minute)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if len(dead.all) != 3 {
			t.Errorf("%d dead letters, want 3", len(dead.all))
		}
	})
}

// If a batch handler returns RetryAfter, the batch is not divided. Each of its events has its own
// count of attempts.
func TestABatchIsTriedAgainLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic := newBus(t, newMemory(t)), orders()
		var at []string
		began := time.Now()
		bus.HandleBatch(b, topic, "search-index", func(_ context.Context, all []placed) error {
			at = append(at, fmt.Sprintf("%d after %v", len(all), time.Since(began).Truncate(time.Second)))
			if len(at) < 3 {
				return bus.RetryAfter(errors.New("index is down"), time.Hour)
			}
			return nil
		}, bus.Ignore[delivered](), bus.WithBatchSize(10), bus.WithBatchWait(time.Second))
		r := start(t, b)
		publishOrders(t, r, topic, 10, 1)
		await.Virtual(3 * time.Hour)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(at, ", "); got != "10 after 0s, 10 after 1h0m0s, 10 after 2h0m0s" {
			t.Errorf("calls: %s", got)
		}
	})
}

// If an event makes the handler time out, half of its batch is handled right after the first timeout,
// and the others after the second. Later attempts of the event do not hold any other event, and it
// does not use up the attempts of the others.
func TestAHangingEventDoesNotHoldItsBatchOnEveryMode(t *testing.T) {
	t.Parallel()
	testlevel.Long(t)
	onEveryMode(t, func(t *testing.T, tr *memory.Transport) {
		const timeout, wait, calls, hangs = time.Minute, time.Second, 5, 3
		dead, topic := new(letters), orders()
		b := newBus(t, tr, bus.WithDeadLetters(dead), bus.WithTimeout(timeout), bus.WithConcurrency(calls),
			bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Second}))
		var mu sync.Mutex
		handled, running, most := make(map[string]bool), 0, 0
		bus.HandleBatch(b, topic, "search-index", func(ctx context.Context, all []placed) error {
			mu.Lock()
			running++
			most = max(most, running)
			mu.Unlock()
			await.Work(time.Millisecond)
			if slices.ContainsFunc(all, func(e placed) bool { return e.OrderID == hangs }) {
				<-ctx.Done()
			}
			mu.Lock()
			defer mu.Unlock()
			running--
			if ctx.Err() != nil {
				return errors.New("what a driver returns after a timeout")
			}
			for _, e := range all {
				handled[name(e)] = true
			}
			return nil
		}, bus.Ignore[delivered](), bus.WithBatchSize(64), bus.WithBatchWait(wait))
		count := func() int {
			mu.Lock()
			defer mu.Unlock()
			return len(handled)
		}
		r := start(t, b)
		began := time.Now()
		publishOrders(t, r, topic, 64, 1)
		for _, want := range []int{32, 63} {
			await.Virtual(timeout + 2*time.Second)
			if n := count(); n != want {
				t.Errorf("%d events were handled within %v, want %d", n, time.Since(began), want)
			}
		}
		for n := uint64(2); n < 300; n++ { // until all attempts of the event have failed
			publishOrders(t, r, topic, hangs, n)
			await.Virtual(wait + 10*time.Millisecond)
			if got, want := count(), 63+hangs*int(n-1); got != want {
				t.Errorf("%d events were handled after %v, want %d", got, time.Since(began), want)
				break
			}
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if len(dead.all) != 1 || dead.all[0].ID != "e-3.1" || dead.all[0].Class != event.ClassTimeout {
			t.Errorf("dead letters %+v, want only that of order %d", dead.all, hangs)
		}
		if most > calls+2 {
			t.Errorf("%d calls at once, want at most %d and two batches", most, calls)
		}
	})
}

// An event that kills the process must not take its batch with it. So after two crashes, events are
// handled one after the other. After an error that the handler returned, they share a batch again.
func TestBatchesAreHandledOneByOneAfterTwoCrashes(t *testing.T) {
	t.Parallel()
	const events = 20
	for name, tc := range map[string]struct{ attempts, failures, calls int }{
		"a crash":                 {1, 0, 1},
		"two crashes":             {2, 0, events},
		"a failure":               {1, 1, 1},
		"a failure and a crash":   {2, 1, 1},
		"a failure, then crashes": {3, 1, events},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				f := newFlow(t)
				for k := range int64(events) {
					leaveAttempts(t, f, placedEvent(k, 1), tc.attempts, tc.failures)
				}
				var mu sync.Mutex
				calls := 0
				b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDurableAttempts(), bus.WithSource("/shop"))
				bus.HandleBatch(b, f.topic, "search-index", func(context.Context, []placed) error {
					mu.Lock()
					defer mu.Unlock()
					calls++
					return nil
				}, bus.Ignore[delivered](), bus.WithBatchSize(events), bus.WithBatchWait(time.Minute))
				r := start(t, b)
				publishOrders(t, r, f.topic, events, 1)
				settled(t, f)
				if err := r.stop(); err != nil {
					t.Fatal(err)
				}
				if calls != tc.calls {
					t.Errorf("%d calls for %d events, want %d", calls, events, tc.calls)
				}
			})
		})
	}
}

// leaveAttempts counts attempts of e as crashed processes have left them: the first ones have failed, the
// others have no result. A process notes that only when it begins the next attempt, and may crash before.
func leaveAttempts(t *testing.T, f *flow, e placed, attempts, failures int) {
	t.Helper()
	store := f.in.Attempts()
	key := middleware.Key{Group: "search-index", Topic: f.topic.Name(), Source: "/shop", ID: e.ID}
	for range attempts {
		n, err := store.Begin(t.Context(), key)
		failure := event.Failure{Attempt: n, Class: event.ClassTransient, Reason: "no connection"}
		if n > failures {
			failure.Reason = failed.NoResult
		}
		if err == nil && (n <= failures || n < attempts && e.OrderID%2 == 0) {
			err = store.(middleware.AttemptLog).Failed(t.Context(), key, failure)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestABatchHandlerThatPanicsOrEndsItsGoroutineFailsItsEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic := newBus(t, newMemory(t)), orders()
		calls, handled := 0, 0
		bus.HandleBatch(b, topic, "search-index", func(ctx context.Context, all []placed) error {
			switch calls++; calls {
			case 1:
				runtime.Goexit()
			case 2:
				panic("no index")
			}
			handled += len(all)
			return nil
		}, bus.Ignore[delivered](), bus.WithBatchSize(10))
		r := start(t, b)
		publishOrders(t, r, topic, 10, 1)
		await.Virtual(time.Hour)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if handled != 10 {
			t.Errorf("%d events were handled, want 10", handled)
		}
	})
}

// Events that were handled before, or are older than what was handled, are left out of a batch.
func TestBatchesLeaveOutDuplicatesAndStaleEventsOnEachDatabase(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		b := newBus(t, f.tr, bus.WithInbox(f.in))
		largest := 0
		var mu sync.Mutex
		bus.HandleBatch(b, f.topic, "search-index", func(ctx context.Context, all []placed) error {
			mu.Lock()
			largest = max(largest, len(all))
			mu.Unlock()
			return bus.Each(insertEffect)(ctx, all)
		}, bus.Ignore[delivered](), bus.WithBatchSize(15), bus.WithBatchWait(time.Minute))
		r := start(t, b)
		for _, n := range []uint64{2, 2, 1, 3} { // new, again, older, newer
			publishOrders(t, r, f.topic, 30, n)
			settled(t, f)
		}
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if s := f.in.Stats(); s != (inbox.Stats{Handled: 60, Duplicates: 30, Stale: 30}) {
			t.Errorf("%+v, want 60 handled, 30 duplicates and 30 stale", s)
		}
		if n := countRows(t, f, "effects"); n != 60 || largest < 2 {
			t.Errorf("%d effects of batches of up to %d, want 60 of more than one", n, largest)
		}
	})
}

// Each handles events one by one in a shared transaction. Every call has the context of its event, and
// a failing event takes no effect of another one with it.
func TestEachHasTheContextOfItsEventAndTheTransactionOfTheBatch(t *testing.T) {
	t.Parallel()
	onEachDatabase(t, func(t *testing.T, f *flow, _ dialect.Name) {
		dead := new(letters)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDeadLetters(dead))
		var mu sync.Mutex
		transactions := make(map[*sql.Tx]int)
		bus.HandleBatch(b, f.topic, "billing", bus.Each(func(ctx context.Context, e placed) error {
			if env, ok := event.FromContext(ctx); !ok || env.PartitionKey != e.PartitionKey() {
				t.Errorf("order %d has the context of another event", e.OrderID)
			}
			mu.Lock()
			transactions[inbox.Tx(ctx)]++
			mu.Unlock()
			if err := insertEffect(ctx, e); err != nil || e.OrderID != 7 {
				return err
			}
			return bus.Permanent(errNoStock)
		}), bus.Ignore[delivered](), bus.WithBatchSize(20), bus.WithBatchWait(time.Minute))
		r := start(t, b)
		publishOrders(t, r, f.topic, 20, 1)
		await.That(t, "the batch is handled", func() bool { return f.in.Stats().Handled == 19 })
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if n := countRows(t, f, "effects"); n != 19 || len(transactions) != 2 {
			t.Errorf("%d effects in %d transactions, want 19 in 2: one with the failing event, and one without it", n, len(transactions))
		}
		if len(dead.all) != 1 || dead.all[0].ID != "e-7.1" {
			t.Errorf("dead letters %+v, want only that of order 7", dead.all)
		}
	})
}

func TestInnerMiddlewareCannotSurroundABatch(t *testing.T) {
	t.Parallel()
	b := newBus(t, newMemory(t), bus.WithInnerMiddleware(func(next message.HandlerFunc) message.HandlerFunc { return next }))
	bus.HandleBatch(b, orders(), "search-index", bus.Each(func(context.Context, placed) error { return nil }), bus.Ignore[delivered]())
	if err := b.Run(t.Context()); !errors.Is(err, bus.ErrConfig) || !strings.Contains(err.Error(), "bus.WithMiddleware") {
		t.Errorf("Run = %v", err)
	}
}
