package inbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	store "github.com/seambus/seambus/internal/store/inboxstore"
)





// sweepLetters discards old dead letters, and deletes old stale events and letters that were discarded long ago.
func (in *Inbox) sweepLetters(ctx context.Context, r *retentions) error {
	var failed error // an error in one group must not stop the sweep of the others
	err := in.store.EachParkedState(ctx, func(group, state string) error {
		failed = errors.Join(failed, in.sweepLettersOf(ctx, r, group, state))
		return nil
	})
	return errors.Join(failed, err)
}

func (in *Inbox) sweepLettersOf(ctx context.Context, r *retentions, group, state string) error {
	if state == StateApplying {
		return in.resumeApplying(ctx, group)
	}
	ofState := func(r store.Retention) time.Duration {
		return map[string]time.Duration{StateDead: r.Dead, StateDiscarded: r.Discarded, StateStale: r.Stale}[state]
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
	topics, err := in.store.ParkedTopics(ctx, group, state, slices.Min(limited))
	for _, topic := range topics {
		sub := store.Subscription{Group: group, Topic: topic}
		switch retention := ofState(r.of(sub)); {
		case err != nil || retention == 0:
		case state == StateDead:
			err = in.discardOld(ctx, sub, retention)
		case state == StateStale:
			err = untilNone(func() (int64, error) { return in.expireStale(ctx, sub, retention) })
		default:
			err = untilNone(func() (int64, error) { return in.store.SweepDiscarded(ctx, sub, sweepBatch, retention) })
		}
	}
	return err
}

// discardOld discards the dead letters that are older than retention.
func (in *Inbox) discardOld(ctx context.Context, sub store.Subscription, retention time.Duration) error {
	_, err := in.Discard(ctx, Order{
		Filter: Filter{Group: sub.Group, Topic: sub.Topic, Until: time.Now().Add(-retention)},
		By:     "seambus", Why: fmt.Sprintf("older than the retention of dead letters, %v", retention),
	})
	if errors.Is(err, ErrNotParked) {
		return nil
	}
	return err
}

// resumeApplying makes the keys due that v0.2.0 has released, because it does not see [StateApplying].
func (in *Inbox) resumeApplying(ctx context.Context, group string) error {
	lanes, err := in.store.LanesLeftApplying(ctx, group)
	for _, l := range lanes {
		if err == nil {
			err = in.transact(ctx, func(tx *sql.Tx) error { return in.store.Replay(ctx, tx, l) })
			in.replays.Wake()
		}
	}
	return err
}

// expireStale deletes some stale events that are older than retention, and returns how many it found.
func (in *Inbox) expireStale(ctx context.Context, sub store.Subscription, retention time.Duration) (int64, error) {
	f := &store.Filter{Group: sub.Group, Topic: sub.Topic, State: StateStale, Until: time.Now().Add(-retention)}
	old, err := in.store.ListByTime(ctx, f, 0, defaultLimit, false)
	if err != nil || len(old) == 0 {
		return 0, err
	}
	why := fmt.Sprintf("older than the retention of stale events, %v", retention)
	for i := range old {
		if err := in.transact(ctx, func(tx *sql.Tx) error { return in.expire(ctx, tx, &old[i], why) }); err != nil {
			return int64(i), err
		}
	}
	return int64(len(old)), nil
}

// expire deletes a stale event, unless an operator has decided about it meanwhile.
func (in *Inbox) expire(ctx context.Context, tx *sql.Tx, p *store.Parked, why string) error {
	return in.store.Change(ctx, tx, p, store.Expire, func(store.Record) error {
		if deleted, err := in.store.DeleteStale(ctx, tx, p.Sequence); err != nil || !deleted {
			return err
		}
		return in.store.Note(ctx, tx, "seambus", why, "expire", p.Event(), detailOf(p))
	})
}

// sweepVersions carries out [WithVersionExpiry].
func (in *Inbox) sweepVersions(ctx context.Context, r *retentions) error {
	err := in.store.EachVersioned(ctx, func(group, topic string) error {
		sub := store.Subscription{Group: group, Topic: topic}
		if !r.of(sub).ExpireVersions {
			return nil
		}
		return untilNone(func() (int64, error) { return in.forgetVersions(ctx, sub) })
	})
	if err != nil || in.past.denied != nil {
		return err
	}
	return in.store.EachBackfilled(ctx, func(group, topic string) error {
		sub := store.Subscription{Group: group, Topic: topic}
		retention := r.of(sub)
		if !retention.ExpireVersions {
			return nil
		}
		if last, err := in.store.LastPast(ctx, in.db, sub); err != nil || time.Since(last) < retention.IDs {
			return err
		}
		return untilNone(func() (int64, error) { return in.store.SweepPastKeys(ctx, sub, sweepBatch) })
	})
}

// silentKeysMost limits the memory of a sweep. A query for some silent keys takes as long as a
// query for all.
const silentKeysMost = 200 * sweepBatch

// forgetVersions deletes the versions of silent keys in small transactions, and returns their
// number.
func (in *Inbox) forgetVersions(ctx context.Context, sub store.Subscription) (deleted int64, err error) {
	keys, err := in.store.SilentKeys(ctx, sub, silentKeysMost)
	for batch := range slices.Chunk(keys, sweepBatch) {
		if err == nil {
			err = in.transact(ctx, func(tx *sql.Tx) error {
				for _, k := range batch {
					n, err := in.store.ForgetVersion(ctx, tx, k)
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
