package bus_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/metricstest"
)

// The bus cannot stop a handler that ignores its context. It logs the call and shows it in Health
// until the handler returns. Other events are handled meanwhile, also if several batches hang.
func TestAHandlerThatIgnoresItsTimeoutIsReported(t *testing.T) {
	t.Parallel()
	const deaf = 3 // orders 0 to 2
	for name, register := range map[string]func(*bus.Bus, func(context.Context, placed) error){
		"single": func(b *bus.Bus, fn func(context.Context, placed) error) {
			bus.Handle(b, orders(), "fulfillment", fn, bus.Ignore[delivered]())
		},
		"batch": func(b *bus.Bus, fn func(context.Context, placed) error) {
			bus.HandleBatch(b, orders(), "fulfillment", bus.Each(fn), bus.Ignore[delivered]())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var out await.Buffer
				b := newBus(t, newMemory(t), bus.WithTimeout(time.Minute), bus.WithLogger(slog.New(slog.NewTextHandler(&out, nil))))
				release := make(chan struct{})
				var handled atomic.Int32
				register(b, func(_ context.Context, e placed) error {
					if e.OrderID < deaf {
						<-release
					}
					handled.Add(1)
					return nil
				})
				r := start(t, b)
				for k := range int64(deaf) { // each in its own batch
					if err := b.Publish(t.Context(), orders(), placedEvent(k, 1)); err != nil {
						t.Fatal(err)
					}
					await.Virtual(time.Second)
				}
				if problem := pausedPart(t, b); problem != "" {
					t.Errorf("before the timeout, health says %q", problem)
				}
				await.Virtual(3 * time.Minute)
				for k := range int64(100) {
					if err := b.Publish(t.Context(), orders(), placedEvent(deaf+k, 1)); err != nil {
						t.Fatal(err)
					}
					await.Virtual(time.Second)
				}
				if n := handled.Load(); n != 100 {
					t.Errorf("%d events were handled, want 100", n)
				}
				if problem := pausedPart(t, b); !strings.HasPrefix(problem, "3 handler calls are still running after their timeout") {
					t.Errorf("health says %q", problem)
				}
				if n := strings.Count(out.String(), `level=ERROR msg="handler is still running after its timeout" topic=orders group=fulfillment`); n != deaf {
					t.Errorf("%d lines in the log, want %d:\n%s", n, deaf, out.String())
				}
				close(release)
				await.Virtual(time.Minute)
				if problem := pausedPart(t, b); problem != "" || handled.Load() != 100+deaf {
					t.Errorf("%d handled, health says %q", handled.Load(), problem)
				}
				if err := r.stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

func TestAWatcherThatDoesNotReturnIsReported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out await.Buffer
		in, err := inbox.New(dialecttest.SQLite(t).Open(t))
		if err != nil {
			t.Fatal(err)
		}
		meters := metricstest.New(t)
		b := newBus(t, newMemory(t), bus.WithInbox(in), bus.WithLogger(slog.New(slog.NewTextHandler(&out, nil))), bus.WithMeterProvider(meters))
		release := make(chan struct{})
		bus.Watch(b, orders(), func(context.Context, placed) { <-release })
		r := start(t, b)
		if err := b.Publish(t.Context(), orders(), placedEvent(7, 1)); err != nil {
			t.Fatal(err)
		}
		want := func(overdue int) {
			t.Helper()
			if got := b.Health(t.Context()); len(got) != overdue || overdue > 0 && (got[0].Blocks || !strings.HasPrefix(got[0].Err.Error(), "a watcher has not returned")) {
				t.Errorf("health says %v", got)
			}
			meters.Want(t, fmt.Sprint(`seambus_bus_overdue_calls{group="service-watch",topic="orders"} `, overdue))
		}
		await.Virtual(29 * time.Second) // a collection of metrics is valid for five seconds
		want(0)
		await.Virtual(7 * time.Second)
		want(1)
		close(release)
		await.Virtual(6 * time.Second)
		want(0)
		if n := strings.Count(out.String(), `level=ERROR msg="watcher has not returned" topic=orders`); n != 1 || !strings.Contains(out.String(), "key=7") {
			t.Errorf("%d lines in the log:\n%s", n, out.String())
		}
		if err := r.stop(); err != nil {
			t.Error(err)
		}
	})
}
