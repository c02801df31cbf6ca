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
// Duplicates, stale events and events behind a held key cause no call. But call may run again for an
// event: after a crash, after a stop has cancelled it, or if its partition moves to another process.
// Two processes may then run it at the same time. So pass [IdempotencyKey] to the other system.
//
// Both steps are one attempt, and each has the time of [WithTimeout]. If a step returns an error, the
// next attempt begins with call. If only the database fails after call, the process keeps the result
// in memory, and repeats only store. So store must not change the result. If a wrong result may have
// caused the database's error, that result gets at most one more attempt. After call has begun, a
// stop waits for both steps until its deadline; then it cancels them, which costs no attempt.
//
// [WithMiddleware] surrounds both steps, and [WithInnerMiddleware] only store. To learn whether an
// event is new, the inbox claims it before call and rolls back. So an event costs two round trips more
// than with [Handle].
func Call[E event.Event, R any](call func(context.Context, E) (R, error), store func(context.Context, E, R) error) SubscribeOption {
	return subscribeOption{apply: func(s *subscription) {
		if call == nil {
			s.errs = append(s.errs, fmt.Errorf("first step of the handler of %s is nil", reflect.TypeFor[E]()))
			return
		}
		s.add(reflect.TypeFor[E](), dispatch.CallHandler(call, store))
	}}
}
