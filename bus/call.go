package bus

import (
	"context"
	"fmt"
	"reflect"

	"github.com/seambus/seambus/bus/internal/dispatch"
	"github.com/seambus/seambus/event"
)

// Call handles events of type E in two steps, so that a handler can wait for an external system
// without holding a database connection:
//
//	bus.Subscribe(b, Orders, "labels", bus.Call(buyLabel, storeLabel), bus.WithConcurrency(500))
//
// call runs outside any transaction, so only [WithConcurrency] limits how many calls run at once.
// store receives its result and runs in the inbox transaction, like a handler registered with
// [Handle]: its writes are applied exactly once, and it may record events. store may be nil.
//
// Pass [IdempotencyKey] to the external system, because call may run more than once for an event,
// even in two processes at the same time. store may be called again with the same result, so it
// must not modify that result.
//
// The two steps count as one attempt, and [WithTimeout] applies to each separately. If either
// returns an error, the next attempt starts with call. For crashes, shutdown, middleware and cost,
// see docs/reference/handling.md#two-step-handlers-buscall.
func Call[E event.Event, R any](call func(context.Context, E) (R, error), store func(context.Context, E, R) error) SubscribeOption {
	return subscribeOption{apply: func(s *subscription) {
		if call == nil {
			s.errs = append(s.errs, fmt.Errorf("first step of the handler of %s is nil", reflect.TypeFor[E]()))
			return
		}
		s.add(reflect.TypeFor[E](), dispatch.CallHandler(call, store))
	}}
}
