// Package outboxhistory tells a transport whether an outbox has already published to a topic. The answer
// travels in a context, because it must cross Open and Publish of the public transport interfaces.
package outboxhistory

import "context"

// History reports whether an outbox has published events of a topic.
type History func(ctx context.Context, topic string) (bool, error)

type key struct{}

// With returns a context in which [Published] asks h.
func With(ctx context.Context, h History) context.Context { return context.WithValue(ctx, key{}, h) }

// Published asks the context's [History]. It returns false if there is none.
func Published(ctx context.Context, topic string) (bool, error) {
	if h, ok := ctx.Value(key{}).(History); ok {
		return h(ctx, topic)
	}
	return false, nil
}
