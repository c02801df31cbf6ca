package bus_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/middleware"
)

// Each outcome is counted separately, including those that acknowledge the event without a handler
// call.
func TestBusIsMeasured(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, figures := newFlow(t), metricstest.New(t)
		spans := tracetest.NewInMemoryExporter()
		provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans))
		b := newBus(t, f.tr, bus.WithInbox(f.in), bus.WithOnDead(bus.HoldKey), bus.WithMeterProvider(figures), bus.WithTracerProvider(provider))
		failed := false
		busy, release := make(chan struct{}), make(chan struct{})
		bus.Handle(b, f.topic, "fulfillment", func(_ context.Context, e placed) error {
			switch {
			case e.OrderID == 2 && !failed:
				failed = true
				return errors.New("not yet")
			case e.OrderID == 3 && e.N == 1:
				return bus.Permanent(errNoStock)
			case e.OrderID == 5:
				close(busy)
				<-release
				await.Work(2 * time.Second)
			}
			return nil
		}, bus.Ignore[delivered]())
		r := start(t, b)
		publish := func(events ...event.Event) {
			t.Helper()
			if err := b.Publish(t.Context(), f.topic, events...); err != nil {
				t.Fatal(err)
			}
			await.Virtual(time.Minute)
		}
		publish(placedEvent(1, 2), placedEvent(2, 1), placedEvent(3, 1))
		publish(placedEvent(1, 2)) // again
		publish(placedEvent(1, 1)) // older
		publish(placedEvent(3, 2)) // behind a dead letter
		broken := message.NewMessage("x", []byte("{"))
		broken.Metadata = message.Metadata{header.Type: "order.placed", event.MetaID: "x"}
		unknown := message.NewMessage("y", []byte("{}"))
		unknown.Metadata = message.Metadata{header.Type: "order." + strings.Repeat("z", 40), event.MetaID: "y"}
		if err := f.tr.Publisher().Publish("orders", broken, unknown); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Minute)
		go publishQuietly(b, f.topic, placedEvent(5, 1))
		<-busy
		figures.Want(t, `seambus_bus_in_flight{group="fulfillment",topic="orders"} 1`)
		close(release)
		await.Virtual(time.Minute)

		const labels = `event_type="order.placed",group="fulfillment"`
		of := func(outcome string, n int) string {
			return fmt.Sprintf(`seambus_bus_events_total{%s,outcome=%q,topic="orders"} %d`, labels, outcome, n)
		}
		figures.Want(t,
			of("handled", 3), of("retried", 1), of("duplicate", 1), of("stale", 1), of("held", 1), of("dead", 2),
			`seambus_bus_events_total{event_type="unknown",group="fulfillment",outcome="dead",topic="orders"} 1`,
			`seambus_bus_dead_letters_total{class="permanent",`+labels+`,topic="orders"} 1`,
			`seambus_bus_dead_letters_total{class="contract",`+labels+`,topic="orders"} 1`,
			`seambus_bus_dead_letters_total{class="contract",event_type="unknown",group="fulfillment",topic="orders"} 1`,
			`seambus_bus_in_flight{group="fulfillment",topic="orders"} 0`,
			`seambus_bus_handler_seconds_bucket{`+labels+`,outcome="ok",topic="orders",le="1"} 2`,
			`seambus_bus_handler_seconds_bucket{`+labels+`,outcome="ok",topic="orders",le="2.5"} 3`,
			`seambus_bus_handler_seconds_count{`+labels+`,outcome="error",topic="orders"} 3`,
			`seambus_bus_commit_to_handled_seconds_count{`+labels+`,topic="orders"} 3`,
		)
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		wantOutcomes(t, spans.GetSpans())
	})
}

func publishQuietly(b *bus.Bus, topic *event.Topic, e event.Event) {
	_ = b.Publish(context.Background(), topic, e) // the metrics show the result
}

// wantOutcomes checks that the spans have the same outcomes as the metrics. The span of a dead
// letter has an error, although the message was acknowledged.
func wantOutcomes(t *testing.T, spans tracetest.SpanStubs) {
	t.Helper()
	count := make(map[string]int)
	for _, s := range spans {
		for _, a := range s.Attributes {
			if a.Key == "outcome" {
				count[a.Value.Emit()+" "+s.Status.Code.String()]++
			}
		}
	}
	want := "map[dead Error:3 duplicate Unset:1 handled Unset:3 held Unset:1 retried Error:1 stale Unset:1]"
	if got := fmt.Sprint(count); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// One delivery is interrupted by a shutdown. Another one waits in the inbox, because the transport
// does not support its long delay.
func TestReleasedDeliveriesAreMeasured(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr, figures := newMemory(t), metricstest.New(t)
		b := newBus(t, tr, bus.WithMeterProvider(figures), bus.WithDrainTimeout(time.Second))
		topic := orders()
		bus.Handle(b, topic, "fulfillment", func(ctx context.Context, _ placed) error {
			<-ctx.Done()
			return ctx.Err()
		}, bus.WithTimeout(0), bus.Ignore[delivered]())
		r := start(t, b)
		if err := b.Publish(t.Context(), topic, placedEvent(1, 1)); err != nil {
			t.Fatal(err)
		}
		await.Virtual(time.Second)
		if err := r.stop(); !errors.Is(err, bus.ErrDrain) {
			t.Errorf("got %v, want ErrDrain", err)
		}
		figures.Want(t, `seambus_bus_events_total{event_type="order.placed",group="fulfillment",outcome="released",topic="orders"} 1`)
	})
}

// Without a meter provider the chain has no link for metrics. With one, an event costs one
// allocation for its outcome, and what the SDK allocates for five measurements.
func TestMeasuringCosts(t *testing.T) {
	testlevel.Long(t)
	allocations := func(opts ...bus.Option) float64 {
		tr := newMemory(t)
		b := newBus(t, tr, append(opts, bus.WithRetry(middleware.RetryPolicy{}))...)
		topic := orders()
		handled := make(chan struct{}, 1)
		bus.Handle(b, topic, "fulfillment", func(context.Context, placed) error {
			handled <- struct{}{}
			return nil
		}, bus.Ignore[delivered]())
		r := start(t, b)
		n := uint64(0)
		got := testing.AllocsPerRun(2000, func() {
			n++
			if err := b.Publish(context.Background(), topic, placedEvent(1, n)); err != nil {
				t.Fatal(err)
			}
			<-handled
		})
		if err := r.stop(); err != nil {
			t.Error(err)
		}
		return got
	}
	off, on := allocations(), allocations(bus.WithMeterProvider(metricstest.New(t)))
	t.Logf("allocations of one event, published and handled: %.0f unmeasured, %.0f measured", off, on)
	if on > off+8 {
		t.Errorf("measuring costs %v allocations an event", on-off)
	}
}
