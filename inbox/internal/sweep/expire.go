package sweep

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

const (
	// auditName stands for the sweep in the audit, in place of an operator's name.
	auditName = "seambus"
	// staleBatch is how many stale events one statement lists. Each has its own transaction.
	staleBatch = 100
)

// sweepLetters discards old dead letters. It deletes old stale events, and letters that were
// discarded long ago.
func (s *Sweeper) sweepLetters(ctx context.Context, r *retentions) error {
	var failed error // an error in one group must not stop the sweep of the others
	err := s.cfg.Store.Sweeper.EachParkedState(ctx, func(group, state string) error {
		failed = errors.Join(failed, s.sweepLettersOf(ctx, r, group, inboxstore.State(state)))
		return nil
	})
	return errors.Join(failed, err)
}

func (s *Sweeper) sweepLettersOf(ctx context.Context, r *retentions, group string, state inboxstore.State) error {
	if state == inboxstore.StateApplying {
		return s.resumeApplying(ctx, group)
	}
	ofState := func(r inboxstore.Retention) time.Duration {
		return map[inboxstore.State]time.Duration{
			inboxstore.StateDead: r.Dead, inboxstore.StateDiscarded: r.Discarded, inboxstore.StateStale: r.Stale,
		}[state]
	}
	var limited []time.Duration
	for _, retention := range r.ofGroup(group) {
		if d := ofState(retention); d > 0 {
			limited = append(limited, d)
		}
	}
	if limited == nil {
		return nil
	}
	topics, err := s.cfg.Store.Sweeper.ParkedTopics(ctx, group, string(state), slices.Min(limited))
	for _, topic := range topics {
		sub := inboxstore.Subscription{Group: group, Topic: topic}
		switch retention := ofState(r.of(sub)); {
		case err != nil || retention == 0:
		case state == inboxstore.StateDead:
			err = s.discardDead(ctx, sub, retention)
		case state == inboxstore.StateStale:
			err = untilNone(func() (int64, error) { return s.expireStale(ctx, sub, retention) })
		default:
			err = untilNone(func() (int64, error) { return s.cfg.Store.Sweeper.SweepDiscarded(ctx, sub, batchSize, retention) })
		}
	}
	return err
}

// discardDead discards the dead letters that are older than retention.
func (s *Sweeper) discardDead(ctx context.Context, sub inboxstore.Subscription, retention time.Duration) error {
	before, err := s.cfg.Store.Ago(ctx, retention)
	if err != nil {
		return err
	}
	return s.cfg.Discard(ctx, sub, before, auditName, fmt.Sprintf("older than the retention of dead letters, %v", retention))
}

// resumeApplying makes keys due again that still have an event to apply. Old tables can have
// such an event without a lane.
func (s *Sweeper) resumeApplying(ctx context.Context, group string) error {
	lanes, err := s.cfg.Store.Sweeper.LanesLeftApplying(ctx, group)
	for _, l := range lanes {
		if err == nil {
			err = s.cfg.Transact(ctx, func(tx *sql.Tx) error { return s.cfg.Store.Lanes.Replay(ctx, tx, l) })
			s.cfg.Wake()
		}
	}
	return err
}

// expireStale deletes some stale events that are older than retention, and returns how many it found.
func (s *Sweeper) expireStale(ctx context.Context, sub inboxstore.Subscription, retention time.Duration) (int64, error) {
	before, err := s.cfg.Store.Ago(ctx, retention)
	if err != nil {
		return 0, err
	}
	f := &inboxstore.Filter{Group: sub.Group, Topic: sub.Topic, State: string(inboxstore.StateStale), Until: before}
	old, err := s.cfg.Store.Lists.ListByTime(ctx, f, 0, staleBatch, false)
	if err != nil || len(old) == 0 {
		return 0, err
	}
	why := fmt.Sprintf("older than the retention of stale events, %v", retention)
	for i := range old {
		if err := s.cfg.Transact(ctx, func(tx *sql.Tx) error { return s.expire(ctx, tx, &old[i], why) }); err != nil {
			return int64(i), err
		}
	}
	return int64(len(old)), nil
}

// expire deletes a stale event, unless an operator has decided about it meanwhile.
func (s *Sweeper) expire(ctx context.Context, tx *sql.Tx, p *inboxstore.Parked, why string) error {
	return s.cfg.Store.Parked.Change(ctx, tx, p, inboxstore.Expire, func(inboxstore.Record) error {
		if deleted, err := s.cfg.Store.Parked.DeleteStale(ctx, tx, p.Sequence); err != nil || !deleted {
			return err
		}
		return s.cfg.Store.Audit.Note(ctx, tx, auditName, why, "expire", p.Event(), "stale: "+p.Reason)
	})
}

// sweepVersions deletes the versions of silent keys and what old backfills have stored, for the
// subscriptions whose retention asks for it.
func (s *Sweeper) sweepVersions(ctx context.Context, r *retentions) error {
	err := s.cfg.Store.Sweeper.EachVersioned(ctx, func(group, topic string) error {
		sub := inboxstore.Subscription{Group: group, Topic: topic}
		if !r.of(sub).ExpireVersions {
			return nil
		}
		return untilNone(func() (int64, error) { return s.forgetVersions(ctx, sub) })
	})
	if err != nil || s.cfg.PastKeysDenied != nil {
		return err
	}
	return s.cfg.Store.Sweeper.EachBackfilled(ctx, func(group, topic string) error {
		sub := inboxstore.Subscription{Group: group, Topic: topic}
		retention := r.of(sub)
		if !retention.ExpireVersions {
			return nil
		}
		before, err := s.cfg.Store.Ago(ctx, retention.IDs)
		if err != nil {
			return err
		}
		if last, err := s.cfg.Store.Backfills.LastPast(ctx, s.cfg.DB, sub); err != nil || last.After(before) {
			return err
		}
		return untilNone(func() (int64, error) { return s.cfg.Store.Sweeper.SweepPastKeys(ctx, sub, batchSize) })
	})
}

// silentKeysMost limits the memory of a sweep. A query for some silent keys takes as long as a
// query for all.
const silentKeysMost = 200 * batchSize

// forgetVersions deletes the versions of silent keys in small transactions, and returns their
// number.
func (s *Sweeper) forgetVersions(ctx context.Context, sub inboxstore.Subscription) (deleted int64, err error) {
	keys, err := s.cfg.Store.Sweeper.SilentKeys(ctx, sub, silentKeysMost)
	for batch := range slices.Chunk(keys, batchSize) {
		if err == nil {
			err = s.cfg.Transact(ctx, func(tx *sql.Tx) error {
				for _, k := range batch {
					n, err := s.cfg.Store.Sweeper.ForgetVersion(ctx, tx, k)
					if deleted += n; err != nil {
						return err
					}
				}
				return nil
			})
		}
	}
	return deleted, err
}
