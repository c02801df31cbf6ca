package bus

import (
	"context"
	"fmt"
	"slices"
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

	// turn guards the rest. It is not a mutex, because virtual time stops while a goroutine waits for one.
	turn     chan struct{}
	watchers *watchRun // Run has returned, and has left them to the owner
	closed   bool      // the owner takes no watchers any more
}

func (r *lastRun) begin(stop context.Context) { r.stop.Store(&stop) }

func (r *lastRun) ending() bool {
	stop := r.stop.Load()
	return stop != nil && ((*stop).Err() != nil || r.draining.Load())
}

func (r *lastRun) lock() (unlock func()) {
	r.turn <- struct{}{}
	return func() { <-r.turn }
}

// keep leaves the watchers to the owner, which knows when the last request ends. It returns false if
// there is no owner.
func (r *lastRun) keep(w *watchRun) bool {
	defer r.lock()()
	if r.stop.Load() != nil && !r.closed {
		r.watchers = w
	}
	return r.watchers != nil
}

func (r *lastRun) stopCopiers() error {
	defer r.lock()()
	return r.end((*watchRun).stopCopiers)
}

func (r *lastRun) stopWatchers() error {
	defer r.lock()()
	r.closed = true
	return r.end((*watchRun).stop)
}

func (r *lastRun) end(step func(*watchRun) error) error {
	if r.watchers == nil {
		return nil
	}
	if err := step(r.watchers); err != nil {
		return fmt.Errorf("bus: stop watchers: %w", err)
	}
	return nil
}

// errWouldBeLost is marked as unavailable, so that a handler that publishes uses up no attempt.
var errWouldBeLost = Unavailable(fmt.Errorf("%w: the transport is not durable, and no handler would get the event; "+
	"record it in an outbox, or use a durable transport", transport.ErrShutdown))

// wouldLose reports whether a handler of this bus would never get an event that is published now. A
// relay needs no such check: it marks a row only after all groups have acknowledged the event.
func (b *Bus) wouldLose(topic string) bool {
	return b.last.ending() && !b.durable(topic) && b.hasHandlers(topic)
}

func (b *Bus) hasHandlers(topic string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.ContainsFunc(b.subs, func(s *subscription) bool { return s.Topic.Name() == topic && !s.copies() })
}

// logLeftEvents warns of events that were accepted before the stop, and end with the transport.
func (b *execution) logLeftEvents(ctx context.Context) {
	for _, s := range b.effective {
		if s.copies() || !b.wouldLose(s.Topic.Name()) {
			continue
		}
		if left, err := b.transport.Lag(ctx, s.Topic.Name(), s.Group); err == nil && left > 0 {
			b.config.logger.WarnContext(ctx, "transport is not durable, so unhandled events are lost unless they are in an outbox",
				"topic", s.Topic.Name(), "group", s.Group, "events", left)
		}
	}
}
