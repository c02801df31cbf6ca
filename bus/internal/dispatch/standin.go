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

var errNacked = errors.New("bus: a middleware has called Nack")

// withStandIn makes deliver work on a stand-in for the transport's message, unless all chains are nil.
//
// Only the result of a delivery may settle its message. Middleware that called Ack on the original, as
// Watermill's InstantAck does, would acknowledge the event before it is handled, and could lose it.
func withStandIn(deliver func(*delivery) error, chains ...*chain) func(*delivery) error {
	chains = slices.DeleteFunc(chains, func(c *chain) bool { return c == nil })
	if len(chains) == 0 {
		return deliver
	}
	return func(d *delivery) error {
		standIn := message.NewMessageWithContext(d.msg.Context(), d.msg.UUID, d.msg.Payload)
		standIn.Metadata = d.msg.Metadata
		d.msg = standIn
		defer standIn.Nack() // middleware may wait for Acked or Nacked; only the first call counts
		err := deliver(d)
		if err == nil {
			standIn.Ack()
			for _, c := range chains {
				c.skips.forget(standIn)
			}
		}
		return err
	}
}

// honorNack returns an error if a middleware has called Nack and returned nil, and the event is not done.
func honorNack(h message.HandlerFunc) message.HandlerFunc {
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

var errSkipped = event.Permanent(event.Disclose(errors.New("bus: a middleware has skipped an event whose earlier attempt failed or was delayed: " +
	"if the middleware deduplicates events, remove it, because the bus skips duplicates itself; otherwise make it skip only first attempts")))

// skipCheck allows a chain to skip only events that are new to it. Deduplicating middleware mistakes a
// retry for a duplicate, and would acknowledge the event without an effect or a record.
type skipCheck struct {
	mu   sync.Mutex
	open *recent.Map[consume.Key, struct{}] // events that the chain has passed on or failed, and that are not done
}

func newSkipCheck() *skipCheck {
	return &skipCheck{open: recent.New[consume.Key, struct{}](0, consume.MaxCounted)}
}

// around returns errSkipped if h returns nil without a call of notePass, and the event is not new.
func (g *skipCheck) around(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) (out []*message.Message, err error) {
		ctx, state, key, passed := msg.Context(), consume.Of(msg), consume.KeyOf(msg), new(atomic.Bool)
		msg.SetContext(context.WithValue(msg.Context(), g, passed))
		err = errNoResult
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
func (g *skipCheck) notePass(msg *message.Message) {
	if passed, ok := msg.Context().Value(g).(*atomic.Bool); ok {
		passed.Store(true)
	}
}

// forget stops tracking an acknowledged event, unless the event may come again from the inbox.
func (g *skipCheck) forget(msg *message.Message) {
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
