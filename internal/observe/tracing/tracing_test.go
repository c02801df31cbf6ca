package tracing_test

import (
	"context"
	"testing"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/internal/observe/tracing"
)

func TestTraceContextTravelsInMetadata(t *testing.T) {
	t.Parallel()
	md := make(map[string]string)
	if tracing.Inject(t.Context(), md, false); len(md) != 0 {
		t.Errorf("without a span: %v", md)
	}
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	ctx := tracing.Extract(t.Context(), map[string]string{"traceparent": parent}, false)
	if !trace.SpanContextFromContext(ctx).IsRemote() {
		t.Error("the remote span was not found")
	}
	if tracing.Inject(ctx, md, false); md["traceparent"] != parent {
		t.Errorf("injected %v", md)
	}
	if got := tracing.Extract(t.Context(), map[string]string{"traceparent": "garbage"}, false); trace.SpanContextFromContext(got).IsValid() {
		t.Error("garbage made a span")
	}
}

func TestSystemHasTheNamesOfOpenTelemetry(t *testing.T) {
	t.Parallel()
	for transport, want := range map[string]string{
		"kafka": "kafka", "watermill-kafka": "kafka", "sqs": "aws_sqs", "watermill-sqs": "aws_sqs", "nats": "nats", "": "seambus",
	} {
		if got := tracing.System(transport).Value.AsString(); got != want {
			t.Errorf("transport %q has the system %q, want %q", transport, got, want)
		}
	}
}

// otherFormat passes a span on as the global propagator of a company does.
type otherFormat struct{}

const otherHeader = "X-Amzn-Trace-Id"

func (otherFormat) Fields() []string { return []string{otherHeader} }

func (otherFormat) Inject(ctx context.Context, to propagation.TextMapCarrier) {
	w3c := propagation.MapCarrier{}
	if (propagation.TraceContext{}).Inject(ctx, w3c); len(w3c) > 0 {
		to.Set(otherHeader, w3c["traceparent"])
	}
}

func (otherFormat) Extract(ctx context.Context, from propagation.TextMapCarrier) context.Context {
	return propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": from.Get(otherHeader)})
}

func TestGlobalPropagatorPassesSpansButNoBaggageOn(t *testing.T) { //nolint:paralleltest // it sets a global
	otel.SetTextMapPropagator(propagation.NewCompositeTextMapPropagator(otherFormat{}, propagation.Baggage{}))
	defer otel.SetTextMapPropagator(propagation.NewCompositeTextMapPropagator())
	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	for _, name := range []string{otherHeader, "x-amzn-trace-id", "AWSTraceHeader"} {
		for _, reads := range []bool{false, true} {
			ctx := tracing.Extract(t.Context(), map[string]string{name: parent, "baggage": "user=ann"}, reads)
			if got := baggage.FromContext(ctx).Len() > 0; got != reads {
				t.Errorf("with the key baggage %t, the handler has baggage: %t", reads, got)
			}
			for _, sends := range []bool{false, true} {
				md := map[string]string{}
				tracing.Inject(ctx, md, sends)
				if md[otherHeader] != parent || md["traceparent"] != parent || (md["baggage"] != "") != (reads && sends) {
					t.Errorf("from %s, reading baggage %t, sending it %t: %v", name, reads, sends, md)
				}
			}
		}
	}
}
