package tracing

import (
	"context"
	"sync/atomic"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Producer creates the spans for recording and sending events, and for batch handlers. With a no-op
// provider it creates none.
type Producer struct {
	tracer  trace.Tracer // nil if no spans are created
	broker  func(topic string) string
	baggage atomic.Bool
}

// NewProducer returns a Producer. broker returns the name of a topic's transport. A nil provider is a
// no-op provider.
func NewProducer(p trace.TracerProvider, broker func(topic string) string, baggage bool) *Producer {
	pr := &Producer{broker: broker}
	pr.baggage.Store(baggage)
	if _, silent := p.(noop.TracerProvider); p != nil && !silent {
		pr.tracer = p.Tracer(Scope)
	}
	return pr
}

// SendBaggage makes p write baggage from now on.
func (p *Producer) SendBaggage() { p.baggage.Store(true) }

// Create starts the span for recording an event, as a child of ctx's span. It writes the new span's
// context into md. Without a tracer it writes the context of ctx's span and returns nil.
//
// An event that repeats a job begins a new trace, with a link to ctx's span. Otherwise the trace would never end.
func (p *Producer) Create(ctx context.Context, topic string, env *event.Envelope, md map[string]string, repeats bool) trace.Span {
	baggage := p.baggage.Load() || passesOn(ctx)
	var links []trace.Link
	if repeats {
		links = []trace.Link{trace.LinkFromContext(ctx)}
		ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{})
	}
	if p.tracer == nil {
		Inject(ctx, md, baggage)
		return nil
	}
	ctx, span := p.tracer.Start(ctx, "create "+topic, trace.WithSpanKind(trace.SpanKindProducer), trace.WithLinks(links...), trace.WithAttributes(
		System(p.broker(topic)), semconv.MessagingOperationTypeCreate, semconv.MessagingOperationName("create"),
		semconv.MessagingDestinationName(topic), semconv.MessagingMessageID(env.ID), KeyType.String(env.Type)))
	Inject(ctx, md, baggage)
	return span
}

// Publish starts the span for sending events without an outbox, as a child of ctx's span. Use the
// returned context for [Producer.Inject], so that the messages refer to the new span.
func (p *Producer) Publish(ctx context.Context, topic string, n int) (context.Context, trace.Span) {
	if p.tracer == nil {
		return ctx, nil
	}
	return p.tracer.Start(ctx, "send "+topic, trace.WithSpanKind(trace.SpanKindProducer), trace.WithAttributes(p.sending(topic, n)...))
}

// Inject writes the trace context of ctx into md.
func (p *Producer) Inject(ctx context.Context, md map[string]string) {
	Inject(ctx, md, p.baggage.Load())
}

// Send starts the span for sending recorded messages. For one message, the span is a child of the
// span that recorded it. For several, the span has a link to each recording span. If all recording
// spans belong to one trace, the new span is also a child of the first one.
func (p *Producer) Send(ctx context.Context, topic string, msgs []*message.Message) (context.Context, trace.Span) {
	if p.tracer == nil || len(msgs) == 0 {
		return ctx, nil
	}
	attrs := p.sending(topic, len(msgs))
	options := []trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindClient)}
	if len(msgs) == 1 {
		attrs = append(attrs, semconv.MessagingMessageID(msgs[0].UUID), KeyType.String(msgs[0].Metadata[header.Type]))
		return p.tracer.Start(Extract(ctx, msgs[0].Metadata, false), "send "+topic, append(options, trace.WithAttributes(attrs...))...)
	}
	links := make([]trace.Link, 0, len(msgs))
	one := true
	for _, msg := range msgs {
		sc := trace.SpanContextFromContext(Extract(ctx, msg.Metadata, false))
		if !sc.IsValid() {
			one = false
			continue
		}
		links = append(links, trace.Link{SpanContext: sc, Attributes: []attribute.KeyValue{semconv.MessagingMessageID(msg.UUID)}})
		one = one && sc.TraceID() == links[0].SpanContext.TraceID()
	}
	parent := ctx
	if one {
		parent = Extract(ctx, msgs[0].Metadata, false)
	}
	return p.tracer.Start(parent, "send "+topic, append(options, trace.WithAttributes(attrs...), trace.WithLinks(links...))...)
}

func (p *Producer) sending(topic string, n int) []attribute.KeyValue {
	attrs := []attribute.KeyValue{
		System(p.broker(topic)), semconv.MessagingOperationTypeSend, semconv.MessagingOperationName("send"), semconv.MessagingDestinationName(topic),
	}
	if n > 1 {
		attrs = append(attrs, semconv.MessagingBatchMessageCount(n))
	}
	return attrs
}

// Process starts the span for one call of a batch handler. It begins a trace, and has a link to the
// span that created each event. If an event has no such span, the link is to that of its delivery.
func (p *Producer) Process(ctx context.Context, topic, group string, msgs []*message.Message) (context.Context, trace.Span) {
	if p.tracer == nil {
		return ctx, nil
	}
	links := make([]trace.Link, len(msgs))
	for i, msg := range msgs {
		links[i] = trace.LinkFromContext(Extract(msg.Context(), Carrier(msg), false), semconv.MessagingMessageID(msg.UUID))
	}
	return p.tracer.Start(ctx, "process "+topic, trace.WithNewRoot(), trace.WithSpanKind(trace.SpanKindConsumer), trace.WithLinks(links...),
		trace.WithAttributes(System(p.broker(topic)), semconv.MessagingOperationTypeProcess, semconv.MessagingOperationName("process"),
			semconv.MessagingDestinationName(topic), semconv.MessagingConsumerGroupName(group), semconv.MessagingBatchMessageCount(len(msgs))))
}

// End ends a span. If err is not nil, it marks the span as failed. A nil span is ignored.
func End(span trace.Span, err error) {
	if span == nil {
		return
	}
	if err != nil && span.IsRecording() {
		Fail(span, err)
	}
	span.End()
}

// Fail marks a span as failed, with the text and the class of err.
func Fail(span trace.Span, err error) {
	span.SetStatus(codes.Error, errtext.Clean(err))
	span.SetAttributes(semconv.ErrorTypeKey.String(event.Class(err)))
}

// Retry adds an event to a span: an attempt failed, and the next one follows after delay seconds. A
// negative delay is omitted.
func Retry(span trace.Span, id string, attempt int, err error, delay float64) {
	if span == nil || !span.IsRecording() {
		return
	}
	attrs := []attribute.KeyValue{semconv.ErrorTypeKey.String(event.Class(err)), KeyAttempt.Int(attempt)}
	if id != "" {
		attrs = append(attrs, semconv.MessagingMessageID(id))
	}
	if delay >= 0 {
		attrs = append(attrs, KeyDelay.Float64(delay))
	}
	span.AddEvent("attempt failed", trace.WithAttributes(attrs...))
}
