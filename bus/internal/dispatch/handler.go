package dispatch

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/seambus/seambus/event"
)

// Handler converts events to the type of a user's function, and calls it. One of its fields is set.
type Handler struct {
	One   func(context.Context, event.Event) error
	batch func(context.Context, *batch) error
}

// BatchHandler returns the handler that calls fn.
func BatchHandler[E event.Event](fn func(context.Context, []E) error) *Handler {
	rt := reflect.TypeFor[E]()
	return &Handler{batch: func(ctx context.Context, b *batch) error {
		events := make([]E, len(b.events))
		for i, e := range b.events {
			v, ok := e.(E)
			if !ok {
				return BatchError{i: event.Contract(fmt.Errorf("bus: decoded %T, but the handler takes %s", e, rt))}
			}
			events[i] = v
		}
		return blame(ctx, b, events, fn(context.WithValue(ctx, batchKey{}, b), events))
	}}
}

// Contexts is bus.Contexts.
func Contexts[E event.Event](ctx context.Context, events []E) ([]context.Context, error) {
	b, ok := ctx.Value(batchKey{}).(*batch)
	if !ok {
		return slices.Repeat([]context.Context{ctx}, len(events)), nil
	}
	contexts := make([]context.Context, len(events))
	for i, place := range places(b, events) {
		if place < 0 {
			return nil, fmt.Errorf("bus: event %d is not recognised as one of the batch: change events only after bus.Contexts, or inside bus.Each", i)
		}
		contexts[i] = &eventContext{Context: ctx, event: context.WithoutCancel(b.msgs[place].Context()), place: place} //nolint:fatcontext // siblings, not nested
	}
	return contexts, nil
}

// FailedIn ties err to the event of a context that [Contexts] has returned.
func FailedIn(ctx context.Context, err error) error {
	if own, ok := ctx.(*eventContext); ok {
		return &placedError{error: err, place: own.place}
	}
	return err
}
