package backlog

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

// DeadLetter returns a dead letter for which a deadline must wait. The arguments are those of
// [View.Blocks].
func (v *View) DeadLetter(id string, deadline time.Time, own int64) (inboxstore.DeadLetterRef, bool) {
	p := v.find(id, deadline, own, func(p pending) bool { return p.deadLetter.Sequence != 0 })
	return p.deadLetter, p.deadLetter.Sequence != 0
}

// deadLetterOf returns the dead letter that blocks the lane with this first event, or zero. The lane
// may be blocked indirectly, because that event waits for a blocked deadline.
func (v *View) deadLetterOf(head *inboxstore.Queued) inboxstore.DeadLetterRef {
	switch {
	case head.Dead:
		return inboxstore.DeadLetterRef{Sequence: head.Sequence, Topic: head.Topic, ID: head.ID}
	case head.Block != nil && v.queued[head.Block.DeadLetter.Sequence].Dead:
		return head.Block.DeadLetter
	}
	return inboxstore.DeadLetterRef{}
}

// Queued returns the parked event with this number, or zero.
func (v *View) Queued(sequence int64) inboxstore.Queued { return v.queued[sequence] }

// Blocked returns the parked events that are stored with a block, in no particular order.
func (v *View) Blocked() (all []inboxstore.Queued) {
	for _, q := range v.queued {
		if q.Block != nil {
			all = append(all, q)
		}
	}
	return all
}

// ReadBlocked returns a view of the inbox alone, which is empty if no event is blocked.
func (r *Reader) ReadBlocked(ctx context.Context) (*View, error) {
	v := newView()
	if blocked, err := r.cfg.Inbox.HasBlocked(ctx, r.cfg.Group); err != nil || !blocked {
		return v, err
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	return v, r.readParked(ctx, v)
}
