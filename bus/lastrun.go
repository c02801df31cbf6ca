package bus

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/seambus/seambus/internal/flow/shutdown"
	"github.com/seambus/seambus/transport"
)

// ownerPort gives package config what the owner of a stack's stop needs of the bus.
type ownerPort = shutdown.Port[shutdown.Bus]

// lastRun is a run after which a stack closes the transport. A bus without a stack never has one,
// because another bus can handle what it leaves in the transport.
type lastRun struct {
	stop     atomic.Pointer[context.Context] // ends when the owner stops the handlers
	draining atomic.Bool                     // the bus has stopped them, perhaps after a failure
}

func (r *lastRun) begin(stop context.Context) { r.stop.Store(&stop) }

func (r *lastRun) ending() bool {
	stop := r.stop.Load()
	return stop != nil && ((*stop).Err() != nil || r.draining.Load())
}

// errWouldBeLost is marked as unavailable, so that a handler that publishes uses up no attempt.
var errWouldBeLost = Unavailable(fmt.Errorf("%w: the transport is not durable, and no handler would get the event; "+
	"record it in an outbox, or use a durable transport", transport.ErrShutdown))

// wouldLose reports whether a group of this bus would never get an event that is published now. A
// relay needs no such check: it marks a row only after all groups have acknowledged the event.
func (b *Bus) wouldLose(topic string) bool {
	return b.last.ending() && !b.durable(topic) && b.subscribes(topic)
}

// logLeftEvents warns of events that were accepted before the stop, and end with the transport.
func (b *Bus) logLeftEvents(ctx context.Context) {
	for _, s := range b.effective {
		broker, ok := b.transportOf(s).(transport.Lagger)
		if !ok || !b.wouldLose(s.Topic.Name()) {
			continue
		}
		if left, err := broker.Lag(ctx, s.Topic.Name(), s.Group); err == nil && left > 0 {
			b.config.logger.WarnContext(ctx, "unhandled events end with the transport, unless they are in an outbox",
				"topic", s.Topic.Name(), "group", s.Group, "events", left)
		}
	}
}
