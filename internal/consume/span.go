package consume

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/observe/tracing"
	"github.com/seambus/seambus/transport"
)

// Tracer starts the spans of deliveries, for a bus and for middleware.Trace. It is safe for concurrent use.
type Tracer struct {
	tracer  trace.Tracer
	silent  bool // no span is recorded, so none needs attributes
	system  attribute.KeyValue
	baggage bool
	kind    []trace.SpanStartOption // all calls share it, and none changes it
	names   spanNames
}

// NewTracer returns a Tracer for the transport with this name. provider may be nil. If baggage is true,
// the handler's context gets the baggage of the message.
func NewTracer(provider trace.TracerProvider, transportName string, baggage bool) *Tracer {
	if provider == nil {
		provider = noop.NewTracerProvider()
	}
	_, silent := provider.(noop.TracerProvider)
	return &Tracer{
		tracer: provider.Tracer(tracing.Scope), silent: silent, system: tracing.System(transportName), baggage: baggage,
		kind: []trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindConsumer)},
	}
}

// Span is the span of one delivery.
type Span struct {
	span   trace.Span
	msg    *message.Message
	outer  context.Context // of msg before the span
	became *State          // nil if the span is not recorded
	err    error
}

// Start starts a span and puts it into the context of msg. The caller must defer [Span.End].
//
// The parent is the span of Record rather than the relay's, which covers many rows and may be repeated.
func (t *Tracer) Start(msg *message.Message) Span {
	outer, options := msg.Context(), t.kind
	if !t.silent {
		options = append(options[:1:1], trace.WithAttributes(spanAttributes(msg, t.system)...))
	}
	topic, _ := Origin(outer)
	ctx, span := t.tracer.Start(tracing.Extract(outer, tracing.Carrier(msg), t.baggage), t.names.of(topic), options...)
	msg.SetContext(ctx)
	s := Span{span: span, msg: msg, outer: outer, err: errPanicked}
	if span.IsRecording() {
		s.became = Of(msg)
	}
	return s
}

// Returned notes the result of the delivery. A span that ends without a result reports a panic.
func (s *Span) Returned(err error) { s.err = err }

// End ends the span, and gives the message its earlier context.
func (s *Span) End() {
	if s.became != nil {
		describe(s.span, s.became, s.err)
	}
	s.span.End()
	s.msg.SetContext(s.outer)
}

// spanNames keeps the last span name, so that it is not built for each message. A subscription has
// one topic, so it needs only one name.
type spanNames struct{ last atomic.Pointer[spanName] }

type spanName struct{ topic, name string }

func (s *spanNames) of(topic string) string {
	if last := s.last.Load(); last != nil && last.topic == topic {
		return last.name
	}
	name := "process " + topic
	s.last.Store(&spanName{topic, name})
	return name
}

var errPanicked = errors.New("panic")

// describe sets the outcome of the delivery on the span.
func describe(span trace.Span, became *State, err error) {
	if attempt := became.Number(); attempt > 0 {
		span.SetAttributes(tracing.KeyAttempt.Int(attempt))
	}
	span.SetAttributes(tracing.KeyOutcome.String(became.Final(err)))
	switch {
	case errors.Is(err, errPanicked):
		span.SetStatus(codes.Error, err.Error())
		span.SetAttributes(semconv.ErrorTypeKey.String(event.ClassPanic))
	case err != nil:
		tracing.Fail(span, err)
	case became.Cause != nil:
		tracing.Fail(span, became.Cause)
	}
}

func spanAttributes(msg *message.Message, system attribute.KeyValue) []attribute.KeyValue {
	ctx := msg.Context()
	topic, group := Origin(ctx)
	attrs := []attribute.KeyValue{
		system, semconv.MessagingOperationTypeProcess, semconv.MessagingOperationName("process"),
		semconv.MessagingDestinationName(topic), semconv.MessagingConsumerGroupName(group), semconv.MessagingMessageID(msg.UUID),
	}
	if d, ok := transport.FromContext(ctx); ok && d.Partition >= 0 {
		attrs = append(attrs, semconv.MessagingDestinationPartitionID(strconv.Itoa(int(d.Partition))))
	}
	if env, err := event.Of(msg); err == nil {
		attrs = append(attrs, tracing.KeyType.String(env.Type))
	}
	return attrs
}
