package replay

import (
	"context"
	"database/sql"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/transport"
)

// dueWithin is how early an event counts as due, because databases round times.
const dueWithin = time.Millisecond

// run takes a step for each event that was read together with head. An event needs no new read if this
// process has just handled the one before it. The time limit bounds how long a lost lease or an operator's
// change goes unnoticed.
func (r *replay) run(k *key, head *inboxstore.Head) {
	for read := time.Now(); ; head = head.Next {
		more, handled := r.turn(k, head, read)
		switch {
		case !more:
			return
		case handled && head.Last && k.mayLinger():
			r.end([]*key{k})
			return
		case !handled || head.Next == nil || time.Since(read) > r.set.Lease/10 || r.taking.Err() != nil:
			r.advance(0, k)
			return
		}
		r.advance(1)
	}
}

// turn waits for a slot and takes one step. If more is false, the caller no longer owns the key.
func (r *replay) turn(k *key, head *inboxstore.Head, read time.Time) (more, handled bool) {
	release := r.acquire(head)
	if k.late = release == nil; k.late {
		r.line.stepped(time.Hour)
		r.advance(-1, k)
		return false, false
	}
	r.advance(-1)
	began := time.Now()
	head.Read = head.Read.Add(began.Sub(read))
	more, handled, err := r.step(k.Lease, head, k.renew.C)
	release()
	if r.line.stepped(time.Since(began)) {
		signal(r.wake)
	}
	if err != nil || !more {
		r.leave(err, k)
		return false, false
	}
	r.steps.Worked()
	k.steps++
	k.held = head.State == string(inboxstore.StateHeld)
	return true, handled
}

// acquire waits for a slot and, for a large event, for the memory of its payload. It returns nil on
// shutdown, or if the handlers have become slow, because only a step renews the lease.
func (r *replay) acquire(head *inboxstore.Head) (release func()) {
	ctx, cancel := context.WithTimeout(r.taking, r.set.Lease/10)
	defer cancel()
	releasePayload := func() {}
	if r.payloads != nil && head.Partial {
		if r.payloads.Acquire(ctx, head.Size) != nil {
			return nil
		}
		releasePayload = func() { r.payloads.Release(head.Size) }
	}
	select {
	case r.slots <- struct{}{}:
		return func() { <-r.slots; releasePayload() }
	case <-ctx.Done():
		releasePayload()
		return nil
	}
}

// leave ends the replay of keys in this process. After an error it gives their leases back.
func (r *replay) leave(err error, keys ...*key) {
	watch(&r.steps, err)
	var delay time.Duration
	switch {
	case r.waitOut(err, &r.steps): // the keys are due again at once
		if r.taking.Err() == nil {
			r.steps.Worked() // another process may take the keys
		}
	case err != nil && r.taking.Err() == nil:
		r.Log.Get().WarnContext(r.taking, "replay of parked events failed", slog.Any("error", err))
		delay = retryDelay
	}
	if err != nil {
		r.update(func(ctx context.Context) (err error) {
			for i := 0; i < len(keys) && err == nil; i++ {
				err = r.Store.Lanes.Postpone(ctx, r.DB, keys[i].Lease, delay)
			}
			return err
		})
	}
	for _, k := range keys {
		k.renew.Stop()
		r.running.Delete(k.Key)
	}
	r.line.lease(-len(keys))
	signal(r.wake)
}

// hasWork reports whether a key with this first event needs a step.
func hasWork(head *inboxstore.Parked) bool {
	return inboxstore.Replay.AllowedIn(inboxstore.State(head.State))
}

// step replays the first event of a key. It reports whether to continue with the next one. If not, it
// has given the lease back, or returns an error. handled is true if this step has handled exactly that event.
func (r *replay) step(lease inboxstore.Lease, first *inboxstore.Head, renew <-chan time.Time) (more, handled bool, err error) {
	head, found := first.Parked, true
	if first.Partial {
		head, found, err = r.Store.Lanes.Head(r.taking, r.DB, lease, first.Size)
	}
	switch {
	case err != nil:
		return false, false, err
	case !found || !hasWork(&head):
		return true, false, nil
	case head.Waiting.Alone():
		more, err = r.stepUnordered(lease, renew)
		return more, false, err
	case head.Waiting != nil && head.Waiting.Due.Sub(head.Read) > dueWithin:
		// The key was due for an earlier event.
		return false, false, r.wait(lease, &head, nil, head.Waiting.Due.Sub(head.Read))
	}
	acked, failed, delay := r.deliver(lease, &head, renew)
	if failed.Alone() {
		return true, false, r.noteFailure(lease, &head, failed)
	}
	if acked == nil {
		return false, false, r.wait(lease, &head, failed, delay)
	}
	return true, acked.Handled && !first.Partial, r.remove(&head, acked)
}

// remove makes sure that an acknowledged event is no longer parked.
func (r *replay) remove(p *inboxstore.Parked, acked *consume.Parked) error {
	if acked.Settled {
		return nil
	}
	// If the subscription ignores this type of event, the message was acknowledged without the
	// middleware, and the event is still parked.
	_, err := r.Store.Parked.Take(r.writing, r.DB, p.Sequence, p.Revision, p.Server)
	return err
}

// deliver sends one event to the handler and waits until it is acked or nacked. Meanwhile it renews
// the lease of the key. acked is nil unless the event was acked.
func (r *replay) deliver(lease inboxstore.Lease, p *inboxstore.Parked, renew <-chan time.Time) (acked *consume.Parked, failed *consume.Waiting, delay time.Duration) {
	d := &transport.Delivery{Topic: r.topic, Group: r.group, Key: p.Key, Partition: -1, Deliveries: max(p.Attempts, 1)}
	ctx, cancel := context.WithCancelCause(r.live)
	defer cancel(context.Canceled)
	r.running.Store(lease.Key, cancel)
	fence := failover.NewFence(r.DB, p.Server, func() { cancel(transport.ErrLeaseLost) })
	msg := p.Message
	msg.SetContext(transport.WithDelivery(context.WithValue(ctx, failover.Delivered, fence), d))
	state := consume.Of(msg)
	state.Parked = consume.Parked{
		Sequence: p.Sequence, Revision: p.Revision, Source: p.Source, ID: p.ID,
		Applying: p.State == string(inboxstore.StateApplying), Exempt: p.Exempt, Waiting: p.Waiting, Keys: r.line.concurrent(),
	}
	out := r.out
	taking := r.taking.Done()
	for {
		select {
		case out <- msg:
			// From now on only the verdict or a cancelled handler ends the delivery.
			out = nil
			taking = nil
			r.inFlight.Add(1)
			defer r.inFlight.Add(-1)
		case <-taking:
			return nil, nil, 0
		case <-msg.Acked():
			return &state.Parked, nil, 0
		case <-msg.Nacked():
			return nil, state.Waiting, d.Delay()
		case <-r.live.Done():
			return nil, nil, 0
		case <-renew: // the handlers of the key may take longer than the lease
			r.update(func(ctx context.Context) error { return r.Store.Lanes.Renew(ctx, lease, r.set.Lease) })
		}
	}
}

// wait stores the failure of p, if there is one, and postpones its key. It has no timeout of its
// own, because a slow handler may have the only connection.
func (r *replay) wait(lease inboxstore.Lease, p *inboxstore.Parked, failed *consume.Waiting, delay time.Duration) error {
	return r.Transact(r.writing, func(tx *sql.Tx) error { return r.Store.Delays.Wait(r.writing, tx, lease, p, failed, delay) })
}

// update changes a lease, also during a shutdown.
func (r *replay) update(change func(context.Context) error) {
	if r.Probe.Away() { // the lease expires by itself
		return
	}
	ctx, cancel := context.WithTimeout(r.writing, retryDelay)
	defer cancel()
	if err := change(ctx); err != nil && !r.Probe.Explains(ctx, err) {
		r.Log.Get().WarnContext(ctx, "parked events: key could not be postponed", slog.Any("error", err))
	}
}
