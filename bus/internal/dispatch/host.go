package dispatch

import (
	"context"
	"log/slog"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/internal/metrics"
	"github.com/seambus/seambus/internal/tracing"
)

// Host has what the subscriptions of one running bus share.
type Host struct {
	Live      context.Context // of all deliveries; ends after the drain
	Log       *slog.Logger
	Publisher message.Publisher
	Spans     *tracing.Producer
	Tracer    trace.TracerProvider
	Baggage   bool
	Meters    *metrics.Bus

	turn  chan struct{}
	rates groupRates
}

// ShareRates starts the heartbeats of the limits that have an inbox.
func (h *Host) ShareRates(start func(what string, run func(context.Context) error)) {
	h.rates.share(start)
}
