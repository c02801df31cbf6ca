package bus_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
)

// A handler may put a text, a delay or Permanent around a BatchError, or join it with another error.
// This applies to the events that the BatchError names, in batches of any size, with and without an
// inbox.
func TestWhatSurroundsABatchErrorAppliesToItsEvents(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	down := errors.New("index is down")
	for name, tc := range map[string]struct {
		result func(bus.BatchError) error
		class  string
		reason string
		calls  int // that got the failing event
		after  time.Duration
	}{
		"nothing":         {func(f bus.BatchError) error { return f }, event.ClassTransient, "sold out", 2, 0},
		"a text":          {func(f bus.BatchError) error { return fmt.Errorf("bulk: %w", f) }, event.ClassTransient, "bulk: sold out", 2, 0},
		"Permanent":       {func(f bus.BatchError) error { return bus.Permanent(f) }, event.ClassPermanent, "sold out", 1, 0},
		"RetryAfter":      {func(f bus.BatchError) error { return bus.RetryAfter(f, time.Hour) }, event.ClassTransient, "sold out", 2, time.Hour},
		"another error":   {func(f bus.BatchError) error { return errors.Join(down, f) }, event.ClassTransient, "index is down sold out", 2, 0},
		"a delayed error": {func(f bus.BatchError) error { return errors.Join(bus.RetryAfter(down, time.Hour), f) }, event.ClassTransient, "index is down sold out", 2, time.Hour},
	} {
		for _, events := range []int{1, 10} {
			for _, withInbox := range []bool{true, false} {
				t.Run(fmt.Sprint(name, ", events ", events, ", inbox ", withInbox), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) {
						f, dead := newFlow(t), new(letters)
						opts := []bus.Option{bus.WithDeadLetters(dead), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2, InitialDelay: time.Millisecond})}
						if withInbox {
							opts = append(opts, bus.WithInbox(f.in))
						}
						b := newBus(t, f.tr, opts...)
						calls, handled, began := 0, 0, time.Now()
						bus.HandleBatch(b, f.topic, "search-index", func(_ context.Context, all []placed) error {
							for i, e := range all {
								if e.OrderID == 0 {
									calls++
									return tc.result(bus.BatchError{i: errors.New("sold out")})
								}
							}
							handled += len(all)
							return nil
						}, bus.Ignore[delivered](), bus.WithBatchSize(10))
						r := start(t, b)
						publishOrders(t, r, f.topic, events, 1)
						await.Virtual(time.Minute)
						if handled != events-1 {
							t.Errorf("%d other events were handled, want %d", handled, events-1)
						}
						await.Virtual(2 * time.Hour)
						if err := r.stop(); err != nil {
							t.Fatal(err)
						}
						if len(dead.all) != 1 || calls != tc.calls {
							t.Fatalf("%d dead letters after %d calls, want 1 after %d", len(dead.all), calls, tc.calls)
						}
						letter := dead.all[0]
						if letter.Class != tc.class || letter.Reason != tc.reason || letter.Time.Sub(began) < tc.after {
							t.Errorf("%s %q after %v, want %s %q after %v", letter.Class, letter.Reason, letter.Time.Sub(began), tc.class, tc.reason, tc.after)
						}
					})
				})
			}
		}
	}
}

// An error that names no event is about the whole batch, and each event reports it.
func TestAnErrorBesideAnEmptyBatchErrorIsKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, dead := newFlow(t), new(letters)
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithDeadLetters(dead), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 2}))
		began := time.Now()
		bus.HandleBatch(b, f.topic, "search-index", func(context.Context, []placed) error {
			return errors.Join(bus.RetryAfter(errors.New("index is down"), time.Hour), bus.BatchError{})
		}, bus.Ignore[delivered]())
		r := start(t, b)
		publishOrders(t, r, f.topic, 4, 1)
		await.Virtual(2 * time.Hour)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if len(dead.all) != 4 {
			t.Fatalf("%d dead letters, want 4", len(dead.all))
		}
		for _, letter := range dead.all {
			if letter.Reason != "index is down 0 events of the batch failed" || letter.Time.Sub(began) < time.Hour {
				t.Errorf("%q after %v", letter.Reason, letter.Time.Sub(began))
			}
		}
	})
}

// The timeout of a client is an error like others: the batch is divided, and its events share a batch
// again at the next attempt. So an outage does not end with a call for each event.
func TestATimeoutOfAClientCostsNoMoreCallsThanOtherErrors(t *testing.T) {
	t.Parallel()
	calls := func(failure error) (calls int) {
		synctest.Test(t, func(t *testing.T) {
			const events = 1000
			b, topic := newBus(t, newMemory(t), bus.WithRetry(middleware.RetryPolicy{Jitter: func() float64 { return 0.5 }})), orders()
			var mu sync.Mutex
			handled, end := 0, time.Now().Add(3*time.Second)
			bus.HandleBatch(b, topic, "search-index", func(_ context.Context, all []placed) error {
				await.Work(100 * time.Millisecond)
				mu.Lock()
				defer mu.Unlock()
				calls++
				if time.Now().Before(end) {
					return fmt.Errorf("bulk: %w", failure)
				}
				handled += len(all)
				return nil
			}, bus.Ignore[delivered]())
			r := start(t, b)
			publishOrders(t, r, topic, events, 1)
			await.Virtual(time.Hour)
			if err := r.stop(); err != nil {
				t.Fatal(err)
			}
			if handled != events {
				t.Errorf("%d events were handled, want %d", handled, events)
			}
		})
		return calls
	}
	refused, late := calls(errors.New("refused")), calls(context.DeadlineExceeded)
	t.Logf("%d calls if the index refuses, %d if it times out", refused, late)
	if late > 2*refused {
		t.Errorf("%d calls after timeouts, but %d after other errors", late, refused)
	}
}

// A handler may join the errors of several events without naming the events. A permanent error among
// them must not make the whole batch dead letters, also if another one has a delay.
func TestAPermanentErrorBesideADelayBelongsToItsEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dead, topic := new(letters), orders()
		b := newBus(t, newMemory(t), bus.WithDeadLetters(dead))
		handled, began := 0, time.Now()
		bus.HandleBatch(b, topic, "search-index", func(_ context.Context, all []placed) error {
			var errs []error
			for _, e := range all {
				switch {
				case e.OrderID == 3:
					errs = append(errs, bus.Permanent(errNoStock))
				case e.OrderID == 7 && time.Since(began) < time.Hour:
					errs = append(errs, bus.RetryAfter(errNoStock, time.Hour))
				}
			}
			if len(errs) == 0 {
				handled += len(all)
			}
			return errors.Join(errs...)
		}, bus.Ignore[delivered](), bus.WithBatchSize(10))
		r := start(t, b)
		publishOrders(t, r, topic, 10, 1)
		await.Virtual(2 * time.Hour)
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if len(dead.all) != 1 || dead.all[0].ID != "e-3.1" || handled != 9 {
			t.Errorf("%d dead letters and %d handled, want only that of order 3, and 9 handled", len(dead.all), handled)
		}
	})
}
