package inboxstore

import (
	"context"
	"database/sql"
)

// To handle old events again is a repair that parks the events which the group has applied, and
// deletes their ids. It differs from other repairs in two ways:
//
//   - No parked event of the subscription is replayed until it has ended. A handler that was
//     running at its start has finished by then, because each id is locked before it is deleted.
//   - So nothing takes effect before the end, and a second call may park the same events again.
//     They only move to new places.

// StopReplays keeps all parked events of a subscription from their replay until its backfill ends.
func (s *Backfills) StopReplays(ctx context.Context, tx *sql.Tx, b *Backfill) error {
	_, err := s.Exec(ctx, tx, `UPDATE seambus_held SET up_to = 0 WHERE `+ofLane, b.Group, b.Topic, everyKey)
	return err
}

// ParkAgain parks those of the events that the group has applied, with the numbers from b.Next on.
// They must have [StateApplying]. It returns the events that the group will handle again.
//
// An event that was parked before the backfill moves to its number and keeps its state. Otherwise
// it would precede the older events of its key. Other events stay as they are. One that has not
// arrived yet will be parked behind all these numbers.
func (s *Backfills) ParkAgain(ctx context.Context, tx *sql.Tx, b *Backfill, events []*Parked) (again []*Parked, err error) {
	if err := s.lockEvents(ctx, tx, events); err != nil {
		return nil, err
	}
	for i, p := range events {
		p.Sequence = b.Next + int64(i)
		r, err := s.parked.find(ctx, tx, p.Event(), "")
		if err != nil {
			return nil, err
		}
		repeated := r.State == StateApplying
		switch {
		case r.State == StateHandled:
			repeated, err = s.parkHandled(ctx, tx, p, r)
		case r.Sequence != 0 && r.Sequence < b.First+BackfillEvents:
			err = s.moveWaiting(ctx, tx, r.Sequence, p.Sequence)
		}
		if err != nil {
			return nil, err
		}
		if repeated {
			again = append(again, p)
		}
	}
	return again, nil
}

// lockEvents locks the ids of events, and then their lanes. The end of the backfill settles the lanes.
func (s *Backfills) lockEvents(ctx context.Context, tx *sql.Tx, events []*Parked) error {
	if err := s.parked.lockIDs(ctx, tx, StateApplying, each(events, (*Parked).Event)...); err != nil {
		return err
	}
	return s.lanes.lockLanes(ctx, tx, each(events, (*Parked).In)...)
}

// parkHandled replaces the id of an applied event by the parked event. It returns false if the id
// belongs to an event without an effect.
func (s *Backfills) parkHandled(ctx context.Context, tx *sql.Tx, p *Parked, r Record) (applied bool, err error) {
	applied, err = s.change(ctx, tx, `DELETE FROM seambus_inbox WHERE `+isEvent+` AND stale = 0`, p.Group, p.Source, p.ID, p.Topic)
	if err != nil || !applied {
		return false, err
	}
	if r.Sequence != 0 { // a copy, which its replay would have dropped
		if _, err := s.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE seq = $1`, r.Sequence); err != nil {
			return false, err
		}
	}
	return true, s.parked.appendStale(ctx, tx, p)
}

// moveWaiting gives a parked event another number, if it may still reach the handler in its order.
func (s *Backfills) moveWaiting(ctx context.Context, tx *sql.Tx, from, to int64) error {
	_, err := s.Exec(ctx, tx, `UPDATE seambus_parked SET seq = $2 WHERE seq = $1 AND (state = 'dead' OR `+Replay.allowed()+`)`, from, to)
	return err
}
