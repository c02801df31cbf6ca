package dispatch

import (
	"context"
	"log/slog"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel/trace"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/observe/tracing"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// Config is what a bus gives to all of its subscriptions.
type Config struct {
	Log       *slog.Logger
	Publisher message.Publisher // for dead letters of subscriptions without an inbox
	Spans     *tracing.Producer
	Tracer    trace.TracerProvider
	Baggage   bool
	Meters    *metrics.Bus // nil: nothing is measured

	// DedupTTL and DedupMax bound the handled ids of a subscription without an inbox.
	DedupTTL time.Duration
	DedupMax int
	// DefaultTimeout limits how long other calls wait for a handler that has no timeout.
	DefaultTimeout time.Duration
	// Drain is how long running handlers get at a stop, and first steps when their partition moves.
	Drain time.Duration
}

// Host has what the subscriptions of one running bus share.
type Host struct {
	config  Config
	live    context.Context // of all deliveries; ends after the drain
	running context.Context // ends when the bus stops; see admission.go
	turn    chan struct{}   // has an element while a suspect is handled; see crashes.go
	crowd   *crowd
	rates   groupRates
}

// NewHost returns a host without subscriptions. No handler begins after running has ended. live must
// not end before the subscriptions have drained.
func NewHost(live, running context.Context, config Config) *Host {
	return &Host{config: config, live: live, running: running, turn: make(chan struct{}, 1), crowd: newCrowd(), rates: make(groupRates)}
}

// Start starts the workers of s. Pass each message of s to [Pool.Handle]. caps describes the
// transport of the topic. move follows changes of broker, and is nil without an inbox. outageLimit
// is how long an outage costs no attempts. Start is not safe for concurrent use.
func (h *Host) Start(s *Subscription, caps transport.Capabilities, move *swap.Group, outageLimit time.Duration) *Pool {
	c := newConsumer(h, s, caps, move, outageLimit)
	s.outage.Store(c.gate)
	deliver := c.deliver
	if c.outer != nil || c.inner != nil {
		deliver = c.deliverStandIn
	}
	p := newPool(deliver, c.admission, s.waitWhilePaused, s.InFlight())
	switch in := s.Settings.Inbox; {
	case s.Database == nil:
	case s.Settings.Durable:
		p.wg.Go(func() { c.counter.Repay(h.live, s.Database) })
	case s.Copier == nil: // otherwise it only copies messages, and runs no handler of the user
		c.marks = consume.NewCounter[middleware.Key](in.Attempts())
		c.runs = &runs{
			store: private.Of(in).Runs(in, s.Topic.Name(), s.Group), log: c.namedLog, hints: quiet.NewWatch(h.live, in.DB()),
			stored: make(chan struct{}),
		}
		p.wg.Go(func() { c.marks.Repay(h.live, s.Database) })
		p.wg.Go(func() { c.runs.keep(h.running, h.live, s.Database) })
	}
	return p
}

// ShareRates calls start for each rate limit that the processes of a group share through an inbox.
// Call it after all calls of [Host.Start].
func (h *Host) ShareRates(start func(what string, run func(context.Context) error)) {
	h.rates.share(start)
}
