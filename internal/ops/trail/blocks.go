package trail

import (
	"context"
	"math"
	"slices"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// Blockers finds the dead letters that a saga's deadlines and events wait for. It reads each saga
// once. Its methods return the dead letter's event ID, or "" if nothing blocks.
type Blockers map[groupIn][]inboxstore.Blocked

// OfEvent returns the dead letter that blocks a parked event of a saga.
func (b Blockers) OfEvent(ctx context.Context, in *inbox.Inbox, p *inbox.Parked) (string, error) {
	if p.Due.IsZero() {
		return "", nil
	}
	return b.find(ctx, groupIn{in, p.Group}, func(e inboxstore.Blocked) bool { return e.Sequence == p.Sequence })
}

// OfDeadline returns the dead letter that blocks a deadline of a saga instance.
func (b Blockers) OfDeadline(ctx context.Context, in *inbox.Inbox, saga, instance, name string) (string, error) {
	return b.find(ctx, groupIn{in, saga}, func(e inboxstore.Blocked) bool { return e.Instance == instance && e.Deadline == name })
}

func (b Blockers) find(ctx context.Context, at groupIn, matches func(inboxstore.Blocked) bool) (string, error) {
	all, err := once(b, at, func() ([]inboxstore.Blocked, error) {
		inspector, err := inboxstore.NewInspector(at.in.DB())
		if err != nil {
			return nil, err
		}
		all, err := inspector.Blocked(ctx, at.group, math.MaxInt32)
		if dialect.TroubleOf(err).HidesTable() {
			return nil, nil
		}
		return all, err
	})
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i].DeadLetter.ID, err
	}
	return "", err
}
