package dispatch

import (
	"context"
	"slices"
	"sync"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// A middleware may replace the context of a message, or pass on a copy. The steps inside it still need the
// delivery's state, its envelope and its transaction. So the chain restores them at its end.

// inside puts the user's middleware around fn. The first one is the outermost. If eachNeedsState is true, the
// chain also restores the delivery before each middleware. Without middleware inside returns nil.
func (c *consumer) inside(around []message.HandlerMiddleware, eachNeedsState bool, fn message.NoPublishHandlerFunc) message.HandlerFunc {
	if len(around) == 0 {
		return nil
	}
	ch, guard := &chain{decode: c.readEnvelope}, newSkipGuard()
	c.skips = append(c.skips, guard)
	h := func(msg *message.Message) ([]*message.Message, error) { //nolint:unparam // Watermill's signature
		guard.notePass(msg)
		return nil, fn(msg)
	}
	for i, m := range slices.Backward(around) {
		if eachNeedsState || i == len(around)-1 {
			h = ch.restoreBefore(h)
		}
		h = m(h)
	}
	return guard.around(honourNack(ch.remember(h)))
}

// chain knows the messages that are inside the middleware of one subscription.
type chain struct {
	decode   event.Decoder
	contexts sync.Map // with which each message has entered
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
	if original := c.deliveryOf(env); original != nil {
		msg.SetContext(fallbackContext{ctx, context.WithoutCancel(original)})
		attach(msg, env)
	}
}

// deliveryOf returns the context of the delivery of an event, or nil unless there is exactly one.
func (c *chain) deliveryOf(of *event.Envelope) (found context.Context) {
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
