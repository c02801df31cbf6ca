package bus

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// parts is what a subscription works with. It is for packages that build on a bus, such as saga.
type parts struct {
	Transport transport.Transport
	// Inbox is nil if the subscription has none.
	Inbox    *inbox.Inbox
	Outboxes []*outbox.Outbox
	Logger   *slog.Logger
	// Decoder is nil for [event.FromMessage].
	Decoder event.Decoder
	// DrainTimeout is that of the bus; see [WithDrainTimeout].
	DrainTimeout time.Duration
}

// Parts returns the parts of the subscription of group on topic. If there is no such subscription,
// it returns those that a new one would have.
func (internals) Parts(b *Bus, topic, group string) parts {
	b.mu.Lock()
	defer b.mu.Unlock()
	p := parts{Transport: b.transport, Inbox: b.config.shared.Inbox, Outboxes: slices.Clone(b.config.boxes), Logger: b.config.logger}
	p.DrainTimeout = b.config.drain
	subs, _ := b.overridden() // Run reports what is wrong
	if i := indexOf(subs, topic, group); i >= 0 {
		p.Inbox, p.Decoder = subs[i].Settings.Inbox, subs[i].EnvelopeReader()
	}
	return p
}

// healthChecker is a [SubscribeOption] of package saga. Its error joins the subscription's problem in
// [Bus.Health], and the process stays ready. Watch runs in the background until the bus stops.
type healthChecker interface {
	Watch(ctx context.Context)
	CheckHealth(ctx context.Context) error
}

// deliveryObserver is a [SubscribeOption] of package saga; see Delivered in [dispatch.Subscription].
type deliveryObserver interface {
	Delivered(env *event.Envelope, metadata map[string]string) (ended func(finished bool))
}
