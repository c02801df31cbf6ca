package sweep

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

const (
	// overlap is the part of the ids that the next sweep reads again, because open transactions
	// may still commit ids there. Ids that are committed even later stay for the longest retention.
	overlap = 10 * time.Minute
	// attemptsMargin is how much longer than ids the counts of attempts stay. An event whose count is
	// deleted between two attempts is never given up, and SQS may delay a message for 12 hours.
	attemptsMargin = 24 * time.Hour
)

// sweepIDs scans the ids once for each retention, the longest first. The table has no index by
// group and time, because each event would pay for it. So the expired ids of a short retention come
// after all ids that longer retentions keep. Each subscription has a stored cursor, so that the
// next sweep does not scan those again.
func (s *Sweeper) sweepIDs(ctx context.Context, r *retentions) (deleted int64, err error) {
	resumed := make(map[time.Duration][]inboxstore.Subscription)
	for sub, retention := range r.known {
		resumed[retention.IDs] = append(resumed[retention.IDs], sub)
	}
	resumed[r.others.IDs] = nil // unknown groups have no stored position
	delete(resumed, 0)
	for _, retention := range slices.Backward(slices.Sorted(maps.Keys(resumed))) {
		subs := resumed[retention]
		if !r.stored {
			subs = nil
		}
		after, err := s.swept(ctx, subs)
		if err != nil {
			return deleted, err
		}
		n, last, err := s.sweepIDsAfter(ctx, r, retention, after)
		for _, sub := range subs {
			if err == nil && last.Sequence > 0 {
				err = s.cfg.Store.Sweeper.SetSwept(ctx, sub, last)
			}
		}
		if deleted += n; err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// swept returns the sequence up to which none of subs has ids.
func (s *Sweeper) swept(ctx context.Context, subs []inboxstore.Subscription) (lowest int64, err error) {
	for i, sub := range subs {
		sequence, err := s.cfg.Store.Sweeper.Swept(ctx, sub)
		if err != nil || sequence == 0 {
			return 0, err
		}
		if i == 0 || sequence < lowest {
			lowest = sequence
		}
	}
	return lowest, nil
}

// sweepIDsAfter deletes the ids that are older than age, unless their retention is longer. It returns
// an id that stays, and after which the next sweep can continue.
func (s *Sweeper) sweepIDsAfter(ctx context.Context, r *retentions, age time.Duration, after int64) (deleted int64, last inboxstore.AgedID, err error) {
	for complete := true; ; { // complete: no id of this retention was left behind
		page, err := s.cfg.Store.Sweeper.IDsAfter(ctx, after, batchSize)
		if err != nil || !slices.ContainsFunc(page, func(id inboxstore.AgedID) bool { return id.Age > age }) {
			return deleted, last, err
		}
		var expired []int64
		for _, id := range page {
			retention := r.of(id.Subscription).IDs
			switch longer := retention == 0 || retention > age; {
			case !longer && id.Age > age:
				expired = append(expired, id.Sequence)
			case !longer:
				complete = false
			case complete && id.Age-overlap > age:
				last = id
			}
			after = id.Sequence
		}
		if err := dialect.RetryDeadlocks(ctx, func() error {
			n, err := s.cfg.Store.Sweeper.SweepIDs(ctx, expired, age)
			deleted += n
			return err
		}); err != nil {
			return deleted, last, err
		}
	}
}

// sweepAttempts uses the longest retention of each group, because attempt counts name no topic.
func (s *Sweeper) sweepAttempts(ctx context.Context, r *retentions) error {
	groups, err := s.cfg.Store.Sweeper.GroupsWithAttempts(ctx)
	for _, group := range groups {
		if retention := longest(r.ofGroup(group)).IDs; retention > 0 {
			retention = max(retention, retention+attemptsMargin) // the sum may overflow
			err = errors.Join(err, untilNone(func() (int64, error) { return s.cfg.Store.Sweeper.SweepAttempts(ctx, group, batchSize, retention) }))
		}
	}
	return err
}
