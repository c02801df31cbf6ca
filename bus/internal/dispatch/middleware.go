package dispatch

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// A middleware may replace the context of a message, or pass on a copy. The steps inside it still need the
// delivery's state, its envelope and its transaction. So the chain restores them after each middleware.

// inside puts the user's middleware around fn. The first one is the outermost. Without middleware it
// returns nil.
func inside(around []message.HandlerMiddleware, decode event.Decoder, fn message.NoPublishHandlerFunc) message.HandlerFunc {
	if len(around) == 0 {
		return nil
	}
	c := &chain{decode: decode}
	h := func(msg *message.Message) ([]*message.Message, error) { return nil, fn(msg) } //nolint:unparam // Watermill's signature
	for _, m := range slices.Backward(around) {
		h = m(c.restoreBefore(h))
	}
	return honourNack(c.remember(h))
}

// chain knows the messages that are inside the middleware of one subscription.
type chain struct {
	decode  event.Decoder
	entered sync.Map // an *entry for each message
}

// entry is a message as it has entered the chain.
type entry struct {
	ctx     context.Context
	uuid    string
	payload []byte
}

func (c *chain) remember(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		c.entered.Store(msg, &entry{msg.Context(), msg.UUID, msg.Payload})
		defer c.entered.Delete(msg)
		return h(msg)
	}
}

func (c *chain) restoreBefore(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		if consume.From(msg.Context()) == nil {
			if err := c.restoreValues(msg); err != nil {
				return nil, err
			}
		}
		c.adopt(msg)
		return h(msg)
	}
}

var errAmbiguous = event.Disclose(errors.New("bus: a middleware has passed on a message without its context, and several running deliveries " +
	"have its UUID: use msg.CopyWithContext instead of msg.Copy"))

// restoreValues adds the delivery's values to a replaced context. Its deadline and cancellation stay. A message
// with another UUID and another payload is a new one, and gets none.
func (c *chain) restoreValues(msg *message.Message) error {
	ctx := msg.Context()
	original, ok := c.entered.Load(msg)
	if !ok {
		found := c.originalsOf(msg)
		if len(found) == 0 {
			return nil
		} else if len(found) > 1 {
			return consume.Uncounted(errAmbiguous)
		}
		env, _ := event.FromContext(found[0].ctx)
		original, ctx = found[0], context.WithValue(ctx, copiedKey{}, &copied{env})
	}
	msg.SetContext(fallbackContext{ctx, context.WithoutCancel(original.(*entry).ctx)})
	return nil
}

// originalsOf returns the entries that are most like a copy. Watermill's Copy keeps the UUID, and shares the
// memory of the payload. A middleware may then change one of them.
func (c *chain) originalsOf(msg *message.Message) (found []*entry) {
	most := 1
	for _, value := range c.entered.Range {
		e, likeness := value.(*entry), 0
		if e.uuid == msg.UUID {
			likeness += 2
		}
		if len(e.payload) > 0 && len(e.payload) == len(msg.Payload) && &e.payload[0] == &msg.Payload[0] {
			likeness++
		}
		if likeness > most {
			most, found = likeness, nil
		}
		if likeness == most {
			found = append(found, e)
		}
	}
	return found
}

// fallbackContext takes the values that it lacks from another context.
type fallbackContext struct {
	context.Context
	fallback context.Context
}

func (c fallbackContext) Value(key any) any {
	if v := c.Context.Value(key); v != nil {
		return v
	}
	return c.fallback.Value(key)
}

// copied is in the context of a copy that had none. env is the latest envelope that the chain has given it.
type copied struct{ env *event.Envelope }

type copiedKey struct{}

// adopt makes a copy with another UUID part of its delivery. It is still the same event. But a copy that had
// no context had no envelope either, so its own headers and payload count, unless a middleware attaches one.
func (c *chain) adopt(msg *message.Message) {
	ctx := msg.Context()
	state, ours := consume.From(ctx), consume.Find(msg) != nil
	if state == nil {
		return
	}
	if !ours {
		state.Adopt(msg)
	}
	env, valid := event.FromContext(ctx)
	if own, _ := ctx.Value(copiedKey{}).(*copied); own != nil && own.env == env {
		event.Attach(msg, c.decode)
		own.env, _ = event.FromContext(msg.Context())
	} else if valid && !ours {
		event.Attach(msg, func(*message.Message) (*event.Envelope, error) { return env, nil })
	}
}
