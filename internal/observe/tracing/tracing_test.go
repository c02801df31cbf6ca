package tracing_test

import (
	"testing"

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
