package bus

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/seambus/seambus/bus/internal/dispatch"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// OnDeadLetter returns an option that calls fn when an event of type E is dead-lettered, in the
// transaction that stores the dead letter. Use it to mark an order as failed, or to record a
// follow-up event:
//
//	bus.Handle(b, Orders, "kitchen", cook, bus.OnDeadLetter(markFailed))
//
// fn receives the event and the error of its last attempt. It writes through [inbox.Tx] like a
// handler, and its writes commit at most once per event, even if the event is redriven and fails
// again. It has a timeout of five seconds, runs at READ COMMITTED, and bypasses middleware. If E is
// an interface, fn receives all events that implement it.
//
// If fn returns an error or panics, its writes are rolled back, and the dead letter is stored
// anyway with that failure added to its reason. Returning [Unavailable] makes no difference,
// because a hook does not wait for an outage to end. A failed hook runs again only if the event is
// dead-lettered again.
//
// fn is not called for an event that cannot be decoded. Such an event is redriven automatically
// when you deploy a version that can decode it. fn is also not called when an operator dead-letters
// a waiting event, because the CLI and the console do not run your code.
//
// The subscription must store its dead letters in an inbox. Pass the option only once per type.
func OnDeadLetter[E event.Event](fn func(ctx context.Context, e E, cause error) error) SubscribeOption {
	return subscribeOption{apply: func(s *subscription) {
		rt := reflect.TypeFor[E]()
		_, listed := s.Topic.TypeName(rt)
		switch {
		case fn == nil:
			s.errs = append(s.errs, fmt.Errorf("dead-letter hook for %s is nil", rt))
		case !listed && rt.Kind() != reflect.Interface:
			s.errs = append(s.errs, consume.UnknownType(s.Topic, rt))
		case slices.ContainsFunc(s.Hooks, func(h dispatch.Hook) bool { return h.Type == rt }):
			s.errs = append(s.errs, fmt.Errorf("bus.OnDeadLetter is passed twice for %s: it applies to the whole subscription, so pass it once", rt))
		default:
			s.Hooks = append(slices.Clip(s.Hooks), dispatch.Hook{Type: rt, Call: func(ctx context.Context, e event.Event, cause error) error {
				return fn(ctx, e.(E), cause)
			}})
		}
	}}
}
