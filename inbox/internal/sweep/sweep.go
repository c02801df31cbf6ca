package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/dialect"
	store "github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/sagastore"
)

const (
	// sweepBatch limits the rows that one transaction deletes, so that handlers do not wait long for
	// it.
	sweepBatch = 500
	// sweepStart is how long a program has to add its handlers after it has called Run.
	sweepStart = 10 * time.Second
	// sweepOverlap is the part of the ids that the next sweep reads again, because open transactions
	// may still commit ids there. Ids that are committed even later stay for the longest retention.
	sweepOverlap = 10 * time.Minute
	// attemptsMargin is how much longer than ids the counts of attempts stay. An event whose count is
	// deleted between two attempts is never given up, and SQS may delay a message for 12 hours.
	attemptsMargin = 24 * time.Hour
)

// Run calls [Inbox.Sweep] at once, at every interval, and when the inbox gets a new group. It returns
// nil when ctx ends. If a sweep fails, Run logs the error and tries again at the next interval.
// Several processes may call Run at the same time. Run also warns after a failover of the database.
//
// An inbox without a group counts as a cleanup program only after ten seconds, or after the interval
// if that is shorter. So a service may call Run before it adds its handlers.
func (in *Inbox) Run(ctx context.Context) error {
	in.log.Borrow(ctx)
	if in.store.Shared() {
		var watcher sync.WaitGroup
		defer watcher.Wait()
		watcher.Go(func() { in.watchServer(ctx) })
	}
	ticker := time.NewTicker(in.config.interval)
	defer ticker.Stop()
	select {
	case <-in.served.changed(): // the first sweep covers these groups
	default:
	}
	var started <-chan time.Time
	if len(in.served.topics()) == 0 {
		started = time.After(sweepStart)
	}
	for starting := true; ; starting = false {
		n, err := in.sweep(ctx, starting)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			in.log.Get().WarnContext(ctx, "inbox sweep failed", slog.Any("error", err))
		case n > 0:
			in.log.Get().InfoContext(ctx, "inbox swept", slog.Int64("ids", n))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		case <-started:
		case <-in.served.changed():
		}
	}
}

// Sweep deletes ids that are older than the retention, and attempt counts a day later, in small
// transactions. It returns the number of deleted ids. Parked events and versions have their own retentions:
// see [WithDeadLetterRetention], [WithDiscardedRetention], [WithStaleRetention] and [WithVersionExpiry].
// Sweep also finds the causes ([Operator.Causes]) of dead letters that an earlier release has stored,
// and deletes finished instances of sagas after their retention.
//
// The retentions of an inbox apply to the subscriptions that use it. Sweep stores them in the
// database, and sweeps each subscription there with its own retentions, also if its service does not
// run. A group without stored retentions gets the longest of all retentions and the defaults.
//
// An inbox that no group uses is a cleanup program, unless a service has stored the same retentions.
// Its retentions apply to all groups that have stored none.
//
// Sweep deletes ids in the order in which they were written. If a clock was far ahead when an id
// was written, later ids may stay until that one expires.
func (in *Inbox) Sweep(ctx context.Context) (int64, error) { return in.sweep(ctx, false) }

func (in *Inbox) sweep(ctx context.Context, starting bool) (int64, error) {
	r, err := in.retentions(ctx, starting)
	if err != nil {
		return 0, sweepError("store retentions", err)
	}
	if in.past.denied != nil {
		in.log.Get().WarnContext(ctx, "old events may follow a backfill: grant SELECT and DELETE on seambus_past_keys, SELECT on seambus_backfills, and restart",
			slog.Any("error", in.past.denied))
	}
	typesErr := in.storeTypes(ctx, r)
	ids, err := in.sweepIDs(ctx, r)
	return ids, cmp.Or( // a step that fails does not stop the others
		sweepError("store types", typesErr),
		sweepError("sweep ids", err),
		sweepError("sweep attempts", in.sweepAttempts(ctx, r)),
		sweepError("group dead letters", untilNone(func() (int64, error) { return in.store.FindCauses(ctx, sweepBatch) })),
		sweepError("sweep dead letters", in.sweepLetters(ctx, r)),
		sweepError("sweep versions", in.sweepVersions(ctx, r)),
		sweepError("sweep sagas", untilNone(func() (int64, error) { return sagastore.New(in.db, in.store.Dialect).Sweep(ctx, sweepBatch) })),
	)
}

func sweepError(operation string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("inbox: %s: %w", operation, err)
}

// sweepIDs reads the ids once for each retention, the longest first. The table has no index by group
// and time, because each event would pay for it. So the ids of a short retention lie behind all that
// longer retentions keep, and the sweep continues where the last one ended.
func (in *Inbox) sweepIDs(ctx context.Context, r *retentions) (deleted int64, err error) {
	resumed := make(map[time.Duration][]store.Subscription)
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
		after, err := in.swept(ctx, subs)
		if err != nil {
			return deleted, err
		}
		n, last, err := in.sweepIDsAfter(ctx, r, retention, after)
		for _, sub := range subs {
			if err == nil && last.Sequence > 0 {
				err = in.store.SetSwept(ctx, sub, last)
			}
		}
		if deleted += n; err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}

// swept returns the sequence up to which none of subs has ids.
func (in *Inbox) swept(ctx context.Context, subs []store.Subscription) (lowest int64, err error) {
	for i, sub := range subs {
		sequence, err := in.store.Swept(ctx, sub)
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
func (in *Inbox) sweepIDsAfter(ctx context.Context, r *retentions, age time.Duration, after int64) (deleted int64, last store.AgedID, err error) {
	for complete := true; ; { // complete: no id of this retention was left behind
		page, err := in.store.IDsAfter(ctx, after, sweepBatch)
		if err != nil || !slices.ContainsFunc(page, func(id store.AgedID) bool { return id.Age > age }) {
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
			case complete && id.Age-sweepOverlap > age:
				last = id
			}
			after = id.Sequence
		}
		if err := dialect.RetryDeadlocks(ctx, func() error {
			n, err := in.store.SweepIDs(ctx, expired, age)
			deleted += n
			return err
		}); err != nil {
			return deleted, last, err
		}
	}
}

// sweepAttempts uses the longest retention of each group, because attempt counts name no topic.
func (in *Inbox) sweepAttempts(ctx context.Context, r *retentions) error {
	groups, err := in.store.GroupsWithAttempts(ctx)
	for _, group := range groups {
		if retention := longest(r.ofGroup(group)).IDs; retention > 0 {
			retention = max(retention, retention+attemptsMargin) // the sum may overflow
			err = errors.Join(err, untilNone(func() (int64, error) { return in.store.SweepAttempts(ctx, group, sweepBatch, retention) }))
		}
	}
	return err
}

// untilNone calls batch until nothing is left.
func untilNone(batch func() (int64, error)) error {
	for {
		if n, err := batch(); err != nil || n == 0 {
			return err
		}
	}
}
