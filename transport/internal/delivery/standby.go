package delivery

import (
	"context"
	"math"
	"time"
)

// OnStandby sets a function that is called when the process cannot handle messages; see package standby.
// Its context ends when the process can work again, or when the subscription stops. Call OnStandby while the
// source is opened.
func (sub *Subscription) OnStandby(fn func(context.Context)) { sub.onStandby = fn }

// AwaitOthers is for the function of [Subscription.OnStandby]. It returns true when the member must hand its
// share over, and false when ctx ends.
func (sub *Subscription) AwaitOthers(ctx context.Context, othersWork func(context.Context) (bool, error)) bool {
	return sub.standby.AwaitOthers(ctx, othersWork)
}

// recallEvery is how often ReturnWaiting looks for messages that have arrived late.
const recallEvery = time.Second

// ReturnWaiting is the handover for a queue whose members have no share and cannot see each other. The
// source must have stopped receiving. After the time of a handover, ReturnWaiting calls release and recalls
// all messages in flight, until ctx ends. Running handlers go on, because only their own keys wait for them.
func (sub *Subscription) ReturnWaiting(ctx context.Context, release func()) {
	if !sub.AwaitOthers(ctx, func(context.Context) (bool, error) { return true, nil }) {
		return
	}
	for ctx.Err() == nil {
		release()
		sub.Move(func(Claim) bool { return true }, Grace{Time: math.MaxInt64})
		select {
		case <-time.After(recallEvery):
		case <-ctx.Done():
		}
	}
}

// followStandby runs beside the workers, so a drain waits for its end.
func (sub *Subscription) followStandby() {
	if sub.standby != nil && sub.onStandby != nil {
		sub.running.Go(func() { sub.standby.Each(sub.taking, sub.onStandby) })
	}
}
