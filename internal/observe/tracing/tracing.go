// Package tracing transports the W3C trace context in message metadata and creates the spans of
// producers.
package tracing

import (
	"context"
	"strings"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/propagation"
	semconv "go.opentelemetry.io/otel/semconv/v1.43.0"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
)

// Scope is the instrumentation scope of all spans of this module.
const Scope = "github.com/seambus/seambus"

// Keys of attributes that OpenTelemetry has no name for.
const (
	KeyAttempt = attribute.Key("attempt")
	KeyOutcome = attribute.Key("outcome")
	KeyDelay   = attribute.Key("delay_seconds")
	KeyType    = semconv.CloudEventsEventTypeKey
)

// Inject writes ctx's trace context into md: in the headers of W3C, and in those of the global propagator.
// If withBaggage is true, it also writes the baggage.
func Inject(ctx context.Context, md map[string]string, withBaggage bool) {
	if withBaggage {
		propagation.Baggage{}.Inject(ctx, propagation.MapCarrier(md))
	} else {
		ctx = withBaggageOf(ctx, baggage.Baggage{}) // most global propagators would send it
	}
	propagation.TraceContext{}.Inject(ctx, propagation.MapCarrier(md))
	otel.GetTextMapPropagator().Inject(ctx, propagation.MapCarrier(md))
}

func withBaggageOf(ctx context.Context, b baggage.Baggage) context.Context {
	if b.Len() == 0 && baggage.FromContext(ctx).Len() == 0 { // the usual case allocates nothing
		return ctx
	}
	return baggage.ContextWithBaggage(ctx, b)
}

// anyCase reads headers as HTTP does, for which propagators are written: programs spell X-B3-TraceId in
// several ways.
type anyCase struct{ propagation.MapCarrier }

func (c anyCase) Get(name string) string {
	for have, value := range c.MapCarrier {
		if strings.EqualFold(have, name) {
			return value
		}
	}
	if strings.EqualFold(name, "X-Amzn-Trace-Id") {
		return c.MapCarrier["AWSTraceHeader"] // its name on SQS
	}
	return ""
}

// The trace context in CloudEvents' extension for distributed tracing.
const (
	attributeParent = "ce_" + header.TraceParent
	attributeState  = "ce_" + header.TraceState
)

// Carrier returns the metadata that has the trace context of a received message. In a CloudEvent in
// structured mode and in a notification of SNS, it is part of the payload.
func Carrier(msg *message.Message) map[string]string {
	if msg.Metadata[header.TraceParent] == "" {
		if env, err := event.Of(msg); err == nil && (env.Metadata[attributeParent] != "" || env.Metadata[header.TraceParent] != "") {
			return env.Metadata
		}
	}
	return msg.Metadata
}

// Extract returns ctx with the remote span in md, if there is one. The headers of W3C win over those of the
// global propagator. If withBaggage is true, Extract also adds the baggage in md,
// and events that are recorded with the result carry its baggage on.
func Extract(ctx context.Context, md map[string]string, withBaggage bool) context.Context {
	before := baggage.FromContext(ctx)
	ctx = otel.GetTextMapPropagator().Extract(ctx, anyCase{md})
	if !withBaggage {
		ctx = withBaggageOf(ctx, before)
	}
	if md[header.TraceParent] != "" {
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier(md))
	} else if parent := md[attributeParent]; parent != "" {
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{header.TraceParent: parent, header.TraceState: md[attributeState]})
	}
	if withBaggage {
		ctx = propagation.Baggage{}.Extract(context.WithValue(ctx, passesOnKey{}, true), propagation.MapCarrier(md))
	}
	return ctx
}

// passesOnKey marks the context of a handler that reads baggage. The handler may record in any outbox,
// and only the context connects the two.
type passesOnKey struct{}

func passesOn(ctx context.Context) bool { return ctx.Value(passesOnKey{}) != nil }

// ReplaceBaggage gives a handler's context the baggage of another event, if the handler reads baggage.
func ReplaceBaggage(ctx context.Context, md map[string]string) context.Context {
	if !passesOn(ctx) {
		return ctx
	}
	return propagation.Baggage{}.Extract(baggage.ContextWithoutBaggage(ctx), propagation.MapCarrier(md))
}

// ID returns the trace id in ctx, or "".
func ID(ctx context.Context) string {
	if sc := trace.SpanContextFromContext(ctx); sc.HasTraceID() {
		return sc.TraceID().String()
	}
	return ""
}

// System returns the attribute messaging.system for the name of a transport.
func System(transport string) attribute.KeyValue {
	switch transport {
	case "":
		return semconv.MessagingSystemKey.String("seambus")
	case "sqs", "watermill-sqs":
		return semconv.MessagingSystemAWSSQS
	case "kafka", "watermill-kafka":
		return semconv.MessagingSystemKafka
	default:
		return semconv.MessagingSystemKey.String(transport)
	}
}
