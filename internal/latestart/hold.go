package latestart

import "context"

type holdKey struct{}

// WithHold returns a context with which a bus keeps its relays from publishing some topics. While
// hold returns an error for a topic, its rows wait. The bus wakes the relays when that has ended.
func WithHold(ctx context.Context, hold func(topic string) error) context.Context {
	return context.WithValue(ctx, holdKey{}, hold)
}

// Held returns the reason why a relay that runs with ctx must not publish topic now, or nil.
func Held(ctx context.Context, topic string) error {
	if hold, ok := ctx.Value(holdKey{}).(func(string) error); ok {
		return hold(topic)
	}
	return nil
}
