package experiments

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	wmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/transport/memory"
)

func chain() frame.Experiment {
	return frame.Experiment{
		Name:     "chain",
		Question: "How fast is the whole bus, compared with a Watermill service that has equivalent middleware?",
		How: "Events of 500 bytes with 1,000 keys are published one at a time, in memory, with at most 1,024 in flight. " +
			"One side is the bus with its whole middleware chain and without an " +
			"inbox, so it remembers ids in memory. The other side is Watermill's Router on GoChannel (buffer 1,024) " +
			"with recoverer, trace spans, poison queue, retry, deduplicator, timeout and JSON decoding. The bus keeps " +
			"order per key; GoChannel does not. Neither side exports its spans.",
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			n := frame.Of(size, 2000, 20_000, 50_000)
			return []frame.Case{{Name: "whole chain", Sides: []frame.Side{
				{Name: "seambus", Run: func(ctx context.Context) (frame.Sample, error) { return chainSeambus(ctx, n) }},
				{Name: "watermill", Run: func(ctx context.Context) (frame.Sample, error) { return chainWatermill(ctx, n) }},
			}}}
		},
	}
}

func chainSeambus(ctx context.Context, n int) (frame.Sample, error) {
	t := memory.New()
	defer func() { _ = t.Close() }()
	b, err := bus.New(t)
	if err != nil {
		return nil, err
	}
	w := newWindow(n)
	bus.Handle(b, notes, "bench", func(_ context.Context, e stand.Note) error {
		w.handled(e.Name)
		return nil
	})
	running := stand.Start(ctx, b.Run)
	<-b.Ready()
	msgs, err := stand.Messages(notes, 0, n, stand.Keys)
	if err != nil {
		return nil, errors.Join(err, running.Stop())
	}
	sample, err := w.feed(ctx, t.Publisher(), msgs, true)
	return sample, errors.Join(err, running.Stop())
}

func chainWatermill(ctx context.Context, n int) (frame.Sample, error) {
	ps := gochannel.NewGoChannel(gochannel.Config{OutputChannelBuffer: inFlight}, watermill.NopLogger{})
	r, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	poison, err := wmiddleware.PoisonQueue(ps, "poison")
	if err != nil {
		return nil, err
	}
	r.AddMiddleware(wmiddleware.Recoverer, span, poison, watermillRetry(), watermillDedup(), wmiddleware.Timeout(bus.DefaultTimeout))
	w := newWindow(n)
	r.AddConsumerHandler("bench", "notes", ps, func(m *message.Message) error {
		var e stand.Note
		err := json.Unmarshal(m.Payload, &e)
		w.handled(e.Name)
		return err
	})
	stop := runRouter(ctx, r)
	msgs, err := stand.Messages(notes, 0, n, stand.Keys)
	if err != nil {
		return nil, errors.Join(err, stop())
	}
	sample, err := w.feed(ctx, ps, msgs, false)
	return sample, errors.Join(err, stop())
}

func watermillRetry() message.HandlerMiddleware {
	return wmiddleware.Retry{MaxRetries: 9, InitialInterval: 500 * time.Millisecond, Multiplier: 2}.Middleware
}

func watermillDedup() message.HandlerMiddleware {
	d := &wmiddleware.Deduplicator{
		KeyFactory: func(m *message.Message) (string, error) { return m.UUID, nil }, Timeout: bus.DefaultDedupTTL,
	}
	return d.Middleware
}

// span is the tracing middleware that a Watermill service has to write itself.
func span(next message.HandlerFunc) message.HandlerFunc {
	tracer := noop.NewTracerProvider().Tracer("bench")
	return func(m *message.Message) ([]*message.Message, error) {
		ctx := propagation.TraceContext{}.Extract(m.Context(), propagation.MapCarrier(m.Metadata))
		ctx, s := tracer.Start(ctx, "process", trace.WithSpanKind(trace.SpanKindConsumer))
		defer s.End()
		m.SetContext(ctx)
		return next(m)
	}
}
