package bus_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/transport/memory"
)

// teller is the memory transport with another function for the lag.
type teller struct {
	*memory.Transport
	lag func(ctx context.Context) (int64, error)
}

func (t teller) Lag(ctx context.Context, _, _ string) (int64, error) { return t.lag(ctx) }

// Each group has its own lag, which falls when the group finishes events. After the bus has ended,
// there is no lag in the metrics.
func TestLagIsMeasuredByGroup(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		figures := metricstest.New(t)
		b := newBus(t, newMemory(t), bus.WithMeterProvider(figures))
		topic, release := orders(), make(chan struct{})
		bus.Handle(b, topic, "slow", func(context.Context, placed) error { <-release; return nil }, bus.WithTimeout(0), bus.Ignore[delivered]())
		bus.Handle(b, topic, "quick", func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placedEvent(1, 1), placedEvent(1, 2), placedEvent(2, 1)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		figures.Want(t, `seambus_bus_lag{group="slow",topic="orders"} 3`, `seambus_bus_lag{group="quick",topic="orders"} 0`)
		close(release)
		await.Virtual(time.Minute)
		figures.Want(t, `seambus_bus_lag{group="slow",topic="orders"} 0`, `seambus_bus_lag{group="quick",topic="orders"} 0`)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		if text := figures.Text(t); strings.Contains(text, "seambus_bus_lag") {
			t.Errorf("there is still a lag:\n%s", text)
		}
	})
}

// While the broker does not answer, the metric is absent, and the log has one line about it. The
// broker is asked at most every five seconds, even if the metrics are read more often.
func TestUnknownLagIsAbsentAndNotZero(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		figures, log := metricstest.New(t), new(await.Buffer)
		var asked atomic.Int64
		var away atomic.Bool
		tr := teller{newMemory(t), func(context.Context) (int64, error) {
			if asked.Add(1); away.Load() {
				return 0, errors.New("no route to host")
			}
			return 7, nil
		}}
		b := newBus(t, tr, bus.WithMeterProvider(figures), bus.WithLogger(slog.New(slog.NewTextHandler(log, nil))))
		bus.Handle(b, orders(), "fulfillment", func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
		r := start(t, b)
		const figure = `seambus_bus_lag{group="fulfillment",topic="orders"} 7`
		scrape := func(want bool) {
			t.Helper()
			before := asked.Load()
			for range 30 {
				if got := strings.Contains(figures.Text(t), figure); got != want {
					t.Fatalf("a lag is shown: %v, want %v", got, want)
				}
				await.Virtual(time.Second)
			}
			if n := asked.Load() - before; n != 6 {
				t.Errorf("30 scrapes in 30 seconds asked the broker %d times, want 6", n)
			}
		}
		scrape(true)
		away.Store(true)
		scrape(false)
		away.Store(false)
		scrape(true)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		for _, line := range []string{"lag could not be read", "lag can be read again"} {
			if n := strings.Count(log.String(), line); n != 1 {
				t.Errorf("%d lines say %q, want 1:\n%s", n, line, log)
			}
		}
	})
}

// If the broker does not answer, reading the metrics takes at most two seconds, and the bus still
// ends at once.
func TestSilentBrokerDoesNotBlockOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		figures := metricstest.New(t)
		tr := teller{newMemory(t), func(ctx context.Context) (int64, error) { <-ctx.Done(); return 0, ctx.Err() }}
		b := newBus(t, tr, bus.WithMeterProvider(figures))
		bus.Handle(b, orders(), "fulfillment", func(context.Context, placed) error { return nil }, bus.Ignore[delivered]())
		r := start(t, b)
		began := time.Now()
		figures.Text(t)
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("a scrape took %v, want 2s", took)
		}
		await.Virtual(time.Minute)
		scraped := make(chan struct{})
		go func() {
			defer close(scraped)
			figures.Text(t)
		}()
		synctest.Wait()
		began = time.Now()
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		<-scraped
		if took := time.Since(began); took != 0 {
			t.Errorf("the bus took %v to end while its broker was asked", took)
		}
	})
}
