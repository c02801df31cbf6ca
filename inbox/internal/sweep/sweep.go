package sweep

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/flow/quiet"
	"github.com/seambus/seambus/internal/observe/sharedlog"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/sagastore"
)

const (
	// batchSize limits the rows that one transaction deletes, so that handlers do not wait long for
	// it.
	batchSize = 500
	// startGrace is how long a program has to add its handlers after it has called Run.
	startGrace = 10 * time.Second
)

// Config is what a [Sweeper] needs from its inbox.
type Config struct {
	DB    *sql.DB
	Store *inboxstore.Store
	Log   *sharedlog.Logger
	Probe *dbpool.Probe
	// Served has the subscriptions that use the inbox. Own is their retention.
	Served *Served
	Own    inboxstore.Retention
	// Strict is true if Own applies although a broker may still deliver the events.
	Strict bool
	// Defaults is the retention of an inbox without options.
	Defaults inboxstore.Retention
	// Interval is the time between two sweeps of [Sweeper.Run].
	Interval time.Duration
	// PastKeysDenied is set if the database user may not read what backfills store about keys.
	PastKeysDenied error

	// Transact runs a function in a transaction, and again after a deadlock.
	Transact func(context.Context, func(*sql.Tx) error) error
	// Discard discards the dead letters of sub that were parked before until, as an operator would.
	// It returns nil if there are none.
	Discard func(ctx context.Context, sub inboxstore.Subscription, until time.Time, by, why string) error
	// Wake tells the replays of this process that a key is due.
	Wake func()
}

// Sweeper deletes what is past its retention. It is safe for concurrent use.
type Sweeper struct {
	cfg     Config
	covered atomic.Int64 // the value of Served.added for which the settings are stored
	started atomic.Int64 // when Run was last called, in microseconds since 1970
}

// New returns a sweeper. It sends no request.
func New(cfg Config) *Sweeper { return &Sweeper{cfg: cfg} }

// Run sweeps at once, at every interval, and after a subscription was added. It logs errors, and
// returns when ctx ends.
func (s *Sweeper) Run(ctx context.Context) {
	s.started.Store(time.Now().UnixMicro())
	defer s.storeAtStop(ctx)
	if s.cfg.Store.Shared() {
		var watcher sync.WaitGroup
		defer watcher.Wait()
		watcher.Go(func() { s.watchServer(ctx) })
	}
	ticker := time.NewTicker(s.cfg.Interval)
	defer ticker.Stop()
	select {
	case <-s.cfg.Served.changed(): // the first sweep covers these groups
	default:
	}
	var started <-chan time.Time
	if len(s.cfg.Served.topics()) == 0 {
		started = time.After(startGrace)
	}
	test := quiet.NewWatch(ctx, s.cfg.DB)
	for starting := true; ; starting = false {
		n, err := s.sweep(ctx, starting)
		for s.cfg.Probe.WaitOut(ctx, err, nil) && ctx.Err() == nil {
			n, err = s.sweep(ctx, starting)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			s.cfg.Log.Get().WarnContext(ctx, "inbox sweep failed", slog.Any("error", err))
		case n > 0:
			s.cfg.Log.Get().InfoContext(ctx, "inbox swept", slog.Int64("ids", n))
		}
		for due := false; !due; {
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
				due = !test.SkipsSweep()
			case <-started:
				due = true
			case <-s.cfg.Served.changed():
				due = true
			}
		}
	}
}

// Sweep sweeps once, and returns the number of deleted ids.
func (s *Sweeper) Sweep(ctx context.Context) (int64, error) { return s.sweep(ctx, false) }

func (s *Sweeper) sweep(ctx context.Context, starting bool) (int64, error) {
	r, settingsErr := s.storeSettings(ctx, starting, sweepPatience)
	if r == nil {
		return 0, settingsErr
	}
	if s.cfg.PastKeysDenied != nil {
		s.cfg.Log.Get().WarnContext(ctx, "old events may follow a backfill: grant SELECT and DELETE on seambus_past_keys, SELECT on seambus_backfills, and restart",
			slog.Any("error", s.cfg.PastKeysDenied))
	}
	if err := s.keepUnfinished(ctx, r); err != nil {
		return 0, sweepError("read how far the groups have read", err)
	}
	ids, err := s.sweepIDs(ctx, r)
	return ids, cmp.Or( // a step that fails does not stop the others
		settingsErr,
		sweepError("sweep ids", err),
		sweepError("sweep attempts", s.sweepAttempts(ctx, r)),
		sweepError("group dead letters", untilNone(func() (int64, error) { return s.cfg.Store.Causes.FindCauses(ctx, batchSize) })),
		sweepError("sweep dead letters", s.sweepLetters(ctx, r)),
		sweepError("sweep versions", s.sweepVersions(ctx, r)),
		sweepError("sweep sagas", untilNone(func() (int64, error) { return sagastore.New(s.cfg.DB, s.cfg.Store.Dialect).Sweep(ctx, batchSize) })),
	)
}

func sweepError(operation string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("inbox: %s: %w", operation, err)
}

// untilNone calls batch until nothing is left.
func untilNone(batch func() (int64, error)) error {
	for {
		if n, err := batch(); err != nil || n == 0 {
			return err
		}
	}
}
