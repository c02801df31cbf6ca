package delivery

import (
	"context"
	"math"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/flow/stopping"
)

// OnStandby sets a function that is called when the process cannot handle messages; see package standby.
// Its context ends when the process can work again, or when the subscription stops. Call OnStandby while the
// source is opened.
func (sub *Subscription) OnStandby(fn func(context.Context)) { sub.onStandby = fn }

// AwaitOthers is for the function of [Subscription.OnStandby]. It returns true when the member must hand its
// share over, and false when ctx ends.
func (sub *Subscription) AwaitOthers(ctx context.Context, othersWork func(context.Context) (bool, error)) bool {
	return sub.options.Standby.AwaitOthers(ctx, othersWork)
}

// ReturnWaiting is the handover for a queue whose members have no share and cannot see each other. The
// source must have stopped receiving. After the time of a handover, ReturnWaiting calls release and recalls
// the messages in flight, until ctx ends. Those whose first step has begun stay for [standby.KeepCallsFor],
// and running handlers go on. Only their own keys wait for them.
func (sub *Subscription) ReturnWaiting(ctx context.Context, release func()) {
	began := time.Now()
	returns := func(d *inFlight) bool {
		return d.recall.FirstStep() == stopping.NotCalled || time.Since(began) >= standby.KeepCallsFor
	}
	if !sub.AwaitOthers(ctx, func(context.Context) (bool, error) { return true, nil }) {
		return
	}
	for ctx.Err() == nil {
		release()
		sub.move(returns, Grace{Time: math.MaxInt64})
		clock.Sleep(ctx, lookAgain)
	}
}

// AwaitCalls is for a queue that can only take all messages back together. It returns true when no first
// step runs, or after [standby.KeepCallsFor], and false when ctx ends.
func (sub *Subscription) AwaitCalls(ctx context.Context) bool {
	for began := time.Now(); ctx.Err() == nil && sub.calls() && time.Since(began) < standby.KeepCallsFor; {
		clock.Sleep(ctx, lookAgain)
	}
	return ctx.Err() == nil
}

func (sub *Subscription) calls() (found bool) {
	sub.each(func(d *inFlight) { found = found || d.recall.FirstStep() == stopping.Calling })
	return found
}

// Sticky reports whether an event should return to the same process after an outage; see [subscribing.Options].
func (sub *Subscription) Sticky() bool { return sub.options.Sticky }

// lookAgain is the time between two looks at the messages in flight.
const lookAgain = time.Second

// followStandby runs beside the workers, so a drain waits for its end.
func (sub *Subscription) followStandby() {
	if sub.options.Standby != nil && sub.onStandby != nil {
		sub.running.Go(func() { sub.options.Standby.Each(sub.taking, sub.onStandby) })
	}
}
