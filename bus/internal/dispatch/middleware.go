package dispatch

import (
	"context"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// chain is the user's middleware around one layer of the delivery.
//
// Middleware may replace the context of a message, or pass on a copy. The inner layers still need the
// delivery's state, its envelope and its transaction, so the chain restores them at its end.
type chain struct {
	handle   message.HandlerFunc
	skips    *skipCheck
	decode   event.Decoder
	contexts sync.Map // the original context of each message that is inside the chain
}

// newChain wraps fn in the middleware, of which the first is the outermost. It returns nil if there is
// none. If restoreEach is true, the chain also restores the delivery before each middleware.
func newChain(all []message.HandlerMiddleware, decode event.Decoder, restoreEach bool, fn message.NoPublishHandlerFunc) *chain {
	if len(all) == 0 {
		return nil
	}
	c := &chain{decode: decode, skips: newSkipCheck()}
	h := func(msg *message.Message) ([]*message.Message, error) { //nolint:unparam // Watermill's signature
		c.skips.notePass(msg)
		return nil, fn(msg)
	}
	for i, m := range slices.Backward(all) {
		if restoreEach || i == len(all)-1 {
			h = c.restoreBefore(h)
		}
		h = m(h)
	}
	c.handle = c.skips.around(honorNack(c.remember(h)))
	return c
}

func (c *chain) remember(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		c.contexts.Store(msg, msg.Context())
		defer c.contexts.Delete(msg)
		return h(msg)
	}
}

func (c *chain) restoreBefore(h message.HandlerFunc) message.HandlerFunc {
	return func(msg *message.Message) ([]*message.Message, error) {
		if consume.From(msg.Context()) == nil {
			c.restoreValues(msg)
		}
		adopt(msg)
		return h(msg)
	}
}

// restoreValues adds the delivery's values to a replaced context. Its deadline and cancellation stay.
//
// A copy has no context at all. It belongs to the delivery of the event that it names, and the handler gets its
// own headers and payload. A message that names another event is a new one, and gets no values.
func (c *chain) restoreValues(msg *message.Message) {
	if original, ok := c.contexts.Load(msg); ok {
		msg.SetContext(fallbackContext{msg.Context(), context.WithoutCancel(original.(context.Context))})
		return
	}
	ctx := msg.Context()
	env, err := event.Of(msg)
	if err != nil { // it may still have the form that the decoder knows
		event.Attach(msg, c.decode)
		env, err = event.Of(msg)
		msg.SetContext(ctx)
	}
	if err != nil {
		return
	}
	if original := c.contextOf(env); original != nil {
		msg.SetContext(fallbackContext{ctx, context.WithoutCancel(original)})
		attach(msg, env)
	}
}

// contextOf returns the context of the delivery of an event, or nil unless there is exactly one.
func (c *chain) contextOf(of *event.Envelope) (found context.Context) {
	for _, value := range c.contexts.Range {
		ctx := value.(context.Context)
		if env, ok := event.FromContext(ctx); ok && env.ID == of.ID && env.Source == of.Source && env.PartitionKey == of.PartitionKey {
			if found != nil {
				return nil
			}
			found = ctx //nolint:fatcontext // it is not derived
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

// adopt follows the user's middleware, which may pass on a copy of the message with another UUID. The
// copy is still the same delivery of the same event.
func adopt(msg *message.Message) {
	if state := consume.From(msg.Context()); state != nil && consume.Find(msg) == nil {
		state.Adopt(msg)
		if env, ok := event.FromContext(msg.Context()); ok {
			attach(msg, env)
		}
	}
}

func attach(msg *message.Message, env *event.Envelope) {
	event.Attach(msg, func(*message.Message) (*event.Envelope, error) { return env, nil })
}
