package delivery

import (
	"context"
	"time"

	"github.com/seambus/seambus/transport"
)

// The move of a partition is a stop of that partition: no handler begins, running handlers get a limited
// time, and the partition moves when they have ended. A source refuses new claims and waits for the last
// one. This file limits the time.

// Grace says how long running handlers may keep a partition that moves.
type Grace struct {
	Time time.Duration
	// Set is true if the user has chosen Time. Otherwise a first step of bus.Call gets as long as at
	// a stop, if that is longer.
	Set bool
	// Cancels ends the contexts of all other handlers at once. Their results still count within Time.
	Cancels bool
}

// Move recalls the messages in flight of a partition that is to go to another member. A bus nacks those
// whose handlers have not begun. Move revokes the others after their grace. If the subscription has
// stopped, only its drain limits them. Later calls for the same message do not change its limit.
//
// Move reports whether a handler may take longer than g.Time, or has a context that goes on.
func (sub *Subscription) Move(of func(Claim) bool, g Grace) (slow bool) {
	return sub.move(func(d *inFlight) bool { return of(d.claim) }, g)
}

func (sub *Subscription) move(of func(*inFlight) bool, g Grace) (slow bool) {
	stopped := !sub.Receives()
	sub.each(func(d *inFlight) {
		if !of(d) {
			return
		}
		call, limit := d.recall.Raise(), g.Time
		slow = slow || call.Runs || stopped
		if stopped || d.limit != nil {
			return
		}
		if !g.Set {
			limit = max(limit, call.Drain)
		}
		if g.Cancels && !call.Runs {
			d.End(transport.ErrLeaseLost)
		}
		d.limit = time.AfterFunc(limit, d.revoke)
	})
	return slow
}

// revoke interrupts the message unless its worker has finished it.
func (d *inFlight) revoke() {
	d.worker.mu.Lock()
	defer d.worker.mu.Unlock()
	if d.worker.current == d {
		d.interrupt(transport.ErrLeaseLost)
	}
}

// RevokeAllButCalls is [Subscription.Revoke] for a partition that stays with this member, and that it
// reads again. Handlers that have begun with a first step of bus.Call go on without a limit.
func (sub *Subscription) RevokeAllButCalls(of func(Claim) bool) {
	sub.each(func(d *inFlight) {
		if of(d.claim) && !d.recall.Raise().Runs {
			d.interrupt(transport.ErrLeaseLost)
		}
	})
}

// slowStop is how long a drain waits before its source hands partitions over one by one. Most stops end
// sooner, and then leave their group in one step.
const slowStop = 500 * time.Millisecond

// OnSlowStop sets a function that is called if handlers still run half a second after the drain has
// begun. The source should then take no more partitions, and give each one away as soon as it has no
// running handler. Call OnSlowStop while the source is opened. fn must not block.
func (sub *Subscription) OnSlowStop(fn func()) { sub.onSlowStop = fn }

func (sub *Subscription) announceIfSlow(ctx context.Context) {
	if sub.onSlowStop == nil {
		return
	}
	select {
	case <-sub.stopped:
	case <-ctx.Done():
	case <-time.After(slowStop):
		sub.onSlowStop()
	}
}
