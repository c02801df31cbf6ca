package bus

import (
	"context"
	"fmt"
	"reflect"

	"github.com/seambus/seambus/bus/internal/dispatch"
	"github.com/seambus/seambus/event"
)

// Call handles events of type E in two steps, for a handler that waits for another system:
//
//	bus.Subscribe(b, Orders, "labels", bus.Call(buyLabel, storeLabel), bus.WithConcurrency(500))
//
// call has no transaction and holds no connection, so only [WithConcurrency] limits how many run at
// once. store gets its result, and runs in the inbox's transaction like a handler of [Handle]: it takes
// effect once, and may record events. store may be nil.
//
// Pass [IdempotencyKey] to the other system, because call may run again for an event, even in two
// processes at once. store may run again with the same result, so it must not change the result.
//
// Both steps are one attempt, and each has the time of [WithTimeout]. If a step returns an error, the
// next attempt begins with call. For crashes, stops, middleware and the cost, see
// docs/reference/handling.md#two-step-handlers-buscall.
func Call[E event.Event, R any](call func(context.Context, E) (R, error), store func(context.Context, E, R) error) SubscribeOption {
	return subscribeOption{apply: func(s *subscription) {
		if call == nil {
			s.errs = append(s.errs, fmt.Errorf("first step of the handler of %s is nil", reflect.TypeFor[E]()))
			return
		}
		s.add(reflect.TypeFor[E](), dispatch.CallHandler(call, store))
	}}
}
