package dispatch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/recent"
)

// Only the result of a delivery settles its message. A middleware that called Ack on the transport's
// message, as Watermill's InstantAck does, would end the delivery before the handler has run, and the
// event would be lost. So a subscription with middleware works on a stand-in.

var errNacked = errors.New("bus: a middleware has called Nack")

// deliverStandIn is [consumer.deliver] for a subscription with middleware.
func (c *consumer) deliverStandIn(msg *message.Message) error {
	standIn := message.NewMessageWithContext(msg.Context(), msg.UUID, msg.Payload)
	standIn.Metadata = msg.Metadata
	defer standIn.Nack() // a middleware may wait for Acked or Nacked; the first call counts
	err := c.deliver(standIn)
	if err == nil {
		standIn.Ack()
		for _, guard := range c.skips {
			guard.forget(standIn)
		}
	}
	return err
}

// honourNack returns an error if a middleware has called Nack and returned nil, and the event is not done.
func honourNack(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		state := consume.Of(msg) // before a middleware can replace the context
		out, err := h(msg)
		select {
		case <-msg.Nacked():
			if err == nil && state.Outcome == consume.Skipped {
				err = consume.Uncounted(errNacked)
			}
		default:
		}
		return out, err
	}
}

var errSkipped = event.Permanent(event.Disclose(errors.New("bus: a middleware has skipped an event whose earlier attempt has failed or had to wait: " +
	"let it filter only first attempts; remove a deduplicator, because the bus skips duplicates itself")))

// skipGuard lets a chain of middleware skip only events that are new to it. A deduplicator takes the
// second attempt for a duplicate, and the event would be acknowledged without an effect or a record.
type skipGuard struct {
	mu   sync.Mutex
	open *recent.Map[consume.Key, struct{}] // events that the chain has passed on or failed, and that are not done
}

func newSkipGuard() *skipGuard {
	return &skipGuard{open: recent.New[consume.Key, struct{}](0, consume.MaxCounted)}
}

// around returns errSkipped if h returns nil without a call of notePass, and the event is not new.
func (g *skipGuard) around(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) (out []*message.Message, err error) {
		ctx, state, key, passed := msg.Context(), consume.Of(msg), consume.KeyOf(msg), new(atomic.Bool)
		msg.SetContext(context.WithValue(msg.Context(), g, passed))
		err = errNoResult // it remains after a panic
		defer func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			switch {
			case key.ID == "": // such events cannot be distinguished
			case passed.Load() || err != nil && ctx.Err() == nil:
				g.open.Put(key, struct{}{})
			case err == nil && ctx.Err() == nil && (g.open.Get(key) != nil || hasFailed(state)):
				err = errSkipped
			}
		}()
		return h(msg)
	}
}

// notePass notes that msg has reached the end of the chain.
func (g *skipGuard) notePass(msg *message.Message) {
	if passed, ok := msg.Context().Value(g).(*atomic.Bool); ok {
		passed.Store(true)
	}
}

// forget ends the guard of an acknowledged event, unless the event may come again from the inbox.
func (g *skipGuard) forget(msg *message.Message) {
	if o := consume.Of(msg).Outcome; o == consume.Held || o == consume.Delayed || o == consume.Dead {
		return
	}
	key := consume.KeyOf(msg)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open.Delete(key)
}

// hasFailed reports whether a failure of the event is stored, perhaps by another process. A crash does
// not count, because it also interrupts events that a middleware is about to skip.
func hasFailed(s *consume.State) bool {
	return s.Parked.Waiting.Failed() || slices.ContainsFunc(s.Attempt().Past, func(f event.Failure) bool { return f.Reason != consume.NoResult })
}
