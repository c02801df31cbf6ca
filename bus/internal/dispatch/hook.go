package dispatch

import (
	"context"
	"reflect"
	"slices"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
)

// Hook is a function registered with bus.OnDeadLetter.
type Hook struct {
	// Type is an event type, or an interface that selects several.
	Type reflect.Type
	Call func(ctx context.Context, e event.Event, cause error) error
}

// bindHooks returns the function that the inbox calls when it stores the dead letter of d. It returns
// nil if no hook applies to the event's type, or if the event could not be decoded.
func bindHooks(s *Subscription, d *delivery, cause error) consume.Hook {
	if len(s.Hooks) == 0 || d.state.Unreadable {
		return nil
	}
	rt, listed := s.Topic.GoType(typeOf(d.msg))
	hooks := slices.DeleteFunc(slices.Clone(s.Hooks), func(h Hook) bool { return !listed || !rt.AssignableTo(h.Type) })
	if len(hooks) == 0 {
		return nil
	}
	in := &invoker{sub: s}
	return func(ctx context.Context) (err error) {
		defer in.recoverHandler(ctx, &err)
		// The handler's copy of the event is gone, and the handler may have modified it.
		e, err := in.decode(ctx, d.msg)
		for i := 0; i < len(hooks) && err == nil; i++ {
			err = hooks[i].Call(ctx, e, cause)
		}
		return err
	}
}
