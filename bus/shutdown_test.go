package bus_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// The bus is stopped one second before a handler finishes and publishes an event. The drain timeout
// is long enough, so the handler's context stays valid, the publish succeeds, and the event is
// acknowledged.
func TestShutdownLetsHandlersFinishWithLiveContexts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, topic := newMemory(t), orders()
		b := newBus(t, tr)
		var handled atomic.Int32
		bus.Subscribe(b, topic, "fulfillment",
			bus.On(func(ctx context.Context, e placed) error {
				await.Work(2 * time.Second)
				if err := ctx.Err(); err != nil {
					t.Errorf("context ended before the deadline: %v", context.Cause(ctx))
				}
				handled.Add(1)
				return b.Publish(ctx, topic, delivered{OrderID: e.OrderID})
			}),
			bus.Ignore[delivered]())
		start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := b.Shutdown(ctx); err != nil {
			t.Errorf("Shutdown = %v", err)
		}
		if handled.Load() != 1 {
			t.Errorf("handled %d, want 1", handled.Load())
		}
	})
}

// If the drain timeout ends before the handler, its context is cancelled, the event is returned to
// the broker without a counted attempt, and the error names the subscription.
func TestShutdownAfterItsDeadlineReturnsEventsAndAnError(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, topic, dead := newMemory(t), orders(), new(letters)
		b := newBus(t, tr, bus.WithDeadLetters(dead))
		bus.Handle(b, topic, "fulfillment", func(ctx context.Context, _ placed) error {
			select {
			case <-time.After(2 * time.Hour):
			case <-ctx.Done():
			}
			if cause := context.Cause(ctx); !errors.Is(cause, transport.ErrShutdown) {
				t.Errorf("context ended with %v, want ErrShutdown", cause)
			}
			return ctx.Err()
		}, bus.Ignore[delivered](), bus.WithTimeout(0))
		start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := b.Shutdown(ctx)
		if !errors.Is(err, bus.ErrDrain) || !strings.Contains(err.Error(), "orders/fulfillment") {
			t.Errorf("Shutdown = %v, want ErrDrain naming the subscription", err)
		}
		if len(dead.all) != 0 {
			t.Errorf("shutdown dead-lettered %d events", len(dead.all))
		}
	})
}

// The bus is stopped at once while twenty events are in flight. No event becomes a dead letter, no
// attempt is counted, and the next bus gets all events.
func TestShutdownCountsNoAttemptAndLosesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, topic, dead := newMemory(t), orders(), new(letters)
		first := newBus(t, tr, bus.WithDeadLetters(dead), bus.WithDrainTimeout(0), bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 1}))
		var inFlight atomic.Int32
		bus.Handle(first, topic, "fulfillment", func(ctx context.Context, _ placed) error {
			inFlight.Add(1)
			<-ctx.Done()
			return ctx.Err()
		}, bus.Ignore[delivered]())
		r := start(t, first)
		for i := range int64(20) {
			if err := first.Publish(t.Context(), topic, placed{OrderID: i}); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if err := r.stop(); !errors.Is(err, bus.ErrDrain) {
			t.Fatalf("Run = %v, want ErrDrain", err)
		}
		var handled atomic.Int32
		second := newBus(t, tr, bus.WithDeadLetters(dead))
		bus.Handle(second, topic, "fulfillment", func(context.Context, placed) error {
			handled.Add(1)
			return nil
		}, bus.Ignore[delivered]())
		r = start(t, second)
		synctest.Wait()
		if err := r.stop(); err != nil {
			t.Fatal(err)
		}
		if inFlight.Load() != 20 || handled.Load() != 20 || len(dead.all) != 0 {
			t.Errorf("in flight %d, handled later %d, dead letters %d; want 20, 20, 0",
				inFlight.Load(), handled.Load(), len(dead.all))
		}
	})
}

func TestBusRunsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic := newBus(t, newMemory(t)), orders()
		bus.Subscribe(b, topic, "g", bus.Ignore[placed](), bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Run(t.Context()); !errors.Is(err, bus.ErrStarted) {
			t.Errorf("second Run = %v", err)
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if err := b.Shutdown(t.Context()); err != nil {
			t.Errorf("Shutdown after Run = %v", err)
		}
	})
}

func TestShutdownBeforeRunMakesRunReturn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBus(t, newMemory(t))
		if err := b.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := b.Run(t.Context()); err != nil {
			t.Errorf("Run = %v", err)
		}
	})
}

// Run must end when a subscription ends by itself. Otherwise the process would look healthy and
// handle nothing.
func TestSubscriptionThatEndsByItselfEndsRun(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, topic := newMemory(t), orders()
		b := newBus(t, tr)
		bus.Subscribe(b, topic, "g", bus.Ignore[placed](), bus.Ignore[delivered]())
		r := start(t, b)
		if err := tr.Close(); err != nil {
			t.Fatal(err)
		}
		err := <-r.done
		r.cancel()
		if err == nil || !strings.Contains(err.Error(), "orders/g ended unexpectedly") {
			t.Errorf("Run = %v", err)
		}
	})
}

func TestSubscribingAfterRunIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic := newBus(t, newMemory(t)), orders()
		bus.Subscribe(b, topic, "g", bus.Ignore[placed](), bus.Ignore[delivered]())
		r := start(t, b)
		bus.Handle(b, topic, "late", func(context.Context, placed) error { return nil })
		if got := b.Health(t.Context()); len(got) != 1 || got[0].Blocks || !errors.Is(got[0].Err, bus.ErrStarted) {
			t.Errorf("Health = %v, want ErrStarted, which does not block", got)
		}
		if err := r.stop(); !errors.Is(err, bus.ErrStarted) || !strings.Contains(err.Error(), "orders/late") {
			t.Errorf("Run = %v, want ErrStarted naming the subscription", err)
		}
	})
}

// If a handler ends its goroutine, as t.FailNow does, the attempt has failed. The subscription
// keeps its number of workers.
func TestHandlerThatEndsItsGoroutineIsAFailedAttempt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic, calls := newBus(t, newMemory(t)), orders(), 0
		bus.Handle(b, topic, "g", func(context.Context, placed) error {
			if calls++; calls == 1 {
				runtime.Goexit()
			}
			return nil
		}, bus.Ignore[delivered](), bus.WithConcurrency(1))
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placed{OrderID: 1}); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		if err := r.stop(); err != nil || calls != 2 {
			t.Errorf("%d calls, Run = %v", calls, err)
		}
	})
}

// One handler runs when the bus stops, and the other events wait for something. They return to the
// broker at once and without a warning. The next bus handles them in their first attempt.
func TestNoHandlerBeginsAfterTheStop(t *testing.T) {
	t.Parallel()
	for name, opts := range map[string][]bus.SubscribeOption{
		"the database": nil,
		"a permit":     {bus.WithRateLimit(0.001)},
		"a middleware that drops errors": {bus.WithMiddleware(func(next message.HandlerFunc) message.HandlerFunc {
			return func(msg *message.Message) ([]*message.Message, error) {
				_, _ = next(msg)
				return nil, nil
			}
		})},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { stopWithWaitingEvents(t, opts) })
		})
	}
}

func stopWithWaitingEvents(t *testing.T, opts []bus.SubscribeOption) {
	t.Helper()
	const events = 5
	f, finish := newFlow(t), make(chan struct{})
	var log await.Buffer
	var calls atomic.Int32
	serve := func(opts ...bus.SubscribeOption) *running {
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		bus.Handle(b, f.topic, "g", func(ctx context.Context, e placed) error {
			calls.Add(1)
			<-finish
			if n := middleware.Attempt(ctx); n != 1 || ctx.Err() != nil {
				t.Errorf("attempt %d with the context's error %v, want the first and none", n, ctx.Err())
			}
			return insertEffect(ctx, e)
		}, append(opts, bus.Ignore[delivered]())...)
		return start(t, b)
	}
	r := serve(opts...)
	for i := range int64(events) {
		must(t, r.Publish(t.Context(), f.topic, placedEvent(i, 1)))
	}
	synctest.Wait()
	for calls.Load() == 0 { // the first permit takes time
		await.Virtual(500 * time.Millisecond)
	}
	before := len(log.String())
	r.cancel()
	synctest.Wait()
	close(finish)
	must(t, r.stop())
	if logged := log.String()[before:]; calls.Load() != 1 || strings.Contains(logged, "WARN") {
		t.Errorf("%d handlers have begun, want 1 and no warning; the log has %q", calls.Load(), logged)
	}
	r = serve()
	settled(t, f)
	must(t, r.stop())
	if n := countRows(t, f, "effects"); n != events {
		t.Errorf("%d effects, want %d", n, events)
	}
}

// slowToLeave needs all the time that a transport may take after the deadline.
type slowToLeave struct{ transport.Transport }

func (t slowToLeave) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := t.Transport.Subscriber(cfg)
	return slowDrain{sub}, err
}

type slowDrain struct{ transport.Subscriber }

func (s slowDrain) Drain(ctx context.Context) error {
	defer await.Work(5 * time.Second)
	return s.Subscriber.Drain(ctx)
}

func TestBrokerAndStuckHandlerShareTheTimeAfterTheDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b, topic, stuck := newBus(t, slowToLeave{newMemory(t)}, bus.WithDrainTimeout(time.Second)), orders(), make(chan struct{})
		defer close(stuck)
		bus.Handle(b, topic, "g", func(context.Context, placed) error { <-stuck; return nil }, bus.Ignore[delivered]())
		r := start(t, b)
		must(t, b.Publish(t.Context(), topic, placed{OrderID: 1}))
		synctest.Wait()
		began := time.Now()
		if err := r.stop(); !errors.Is(err, bus.ErrDrain) || time.Since(began) != 6*time.Second {
			t.Errorf("Run = %v after %v, want ErrDrain after 6s", err, time.Since(began))
		}
	})
}

// failsToLeave has a timeout of its own for leaving the group.
type failsToLeave struct{ transport.Transport }

func (t failsToLeave) Subscriber(cfg transport.SubscriberConfig) (transport.Subscriber, error) {
	sub, err := t.Transport.Subscriber(cfg)
	return failingDrain{sub}, err
}

type failingDrain struct{ transport.Subscriber }

func (s failingDrain) Drain(ctx context.Context) error {
	err := s.Subscriber.Drain(ctx)
	await.Work(3 * time.Second)
	return errors.Join(err, context.DeadlineExceeded)
}

func TestFailedStopIsErrDrainOnlyAfterTheDeadline(t *testing.T) {
	t.Parallel()
	for drain, want := range map[time.Duration]bool{2999 * time.Millisecond: true, 3001 * time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			b := newBus(t, failsToLeave{newMemory(t)}, bus.WithDrainTimeout(drain))
			bus.Handle(b, orders(), "g", func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
			if err := start(t, b).stop(); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, bus.ErrDrain) != want {
				t.Errorf("with a drain timeout of %v, a leave that fails after 3s returns %v", drain, err)
			}
		})
	}
}
