package dispatch

import (
	"context"
	"log/slog"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/bus/internal/dispatch/crashloop"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/observe/tracing"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// Config contains the settings that a bus passes to all of its subscriptions.
type Config struct {
	Log       *slog.Logger
	Publisher message.Publisher // for the dead letters of subscriptions without an inbox
	Spans     *tracing.Producer
	Tracer    trace.TracerProvider
	Baggage   bool
	Meters    *metrics.Bus // nil disables metrics

	// DedupTTL and DedupMax limit the IDs that a subscription without an inbox remembers.
	DedupTTL time.Duration
	DedupMax int
	// DefaultTimeout limits how long other calls wait for a handler that has no timeout.
	DefaultTimeout time.Duration
	// Drain is how long handlers may keep running during shutdown, and first steps when their partition
	// moves.
	Drain time.Duration
}

// Host contains what the subscriptions of one running bus share.
type Host struct {
	config    Config
	running   context.Context // canceled when shutdown begins
	live      context.Context // canceled after the drain
	isolation *crashloop.Isolation
	rates     groupRates
}

// NewHost returns a host without subscriptions. No handler starts after running is canceled. live
// must not be canceled before the subscriptions have drained.
func NewHost(live, running context.Context, config Config) *Host {
	return &Host{
		config: config, live: live, running: running,
		isolation: crashloop.NewIsolation(config.DefaultTimeout), rates: make(groupRates),
	}
}

// Start starts s, and returns the pool whose [Pool.Handle] must receive its messages. caps describes
// the topic's transport. migration follows broker migrations, and is nil without an inbox. Failures
// during an outage do not count toward the retry limit for up to outageLimit.
//
// Start is not safe for concurrent use.
func (h *Host) Start(s *Subscription, caps transport.Capabilities, migration *swap.Group, outageLimit time.Duration) *Pool {
	c := newConsumer(h, s, caps, migration, outageLimit)
	s.breaker.Store(c.breaker)
	deliver := withStandIn(c.deliver, c.executor.outer, c.executor.invoker.inner)
	p := newPool(deliver, c.admission, s.waitWhilePaused, s.InFlight())
	if c.slowKeys != nil {
		c.slowKeys.inFlight = p.busy.Load
	}
	for _, run := range c.background {
		p.wg.Go(run)
	}
	return p
}

// ShareRates calls start for each rate limit that the processes of a group share through an inbox.
// Call it after all calls of [Host.Start].
func (h *Host) ShareRates(start func(what string, run func(context.Context) error)) {
	h.rates.share(start)
}
