package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/failover"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

const (
	dbPause        = 100 * time.Millisecond // before the first retry of a statement, doubled each time
	dbLongestPause = time.Second
	dbLogEvery     = 10 * time.Second // while the same error lasts
)

// dbRetry is the exponential backoff of a statement that fails. It logs the first error, then one
// every 10 seconds while errors continue, and the first success after them. During an outage only
// the probe logs.
type dbRetry struct {
	probe    *dbpool.Probe
	conns    dbpool.Connections
	log      *slog.Logger
	failure  string // the log message
	stall    *stall.Watch
	since    time.Time
	loggedAt time.Time
	why      dialect.Trouble
	attempts int
}

func (r *runner) newDBRetry(watch *stall.Watch, failure string) dbRetry {
	return dbRetry{probe: r.database, conns: dbpool.ConnectionsOf(r.cfg.DB), log: r.log, stall: watch, failure: failure}
}

// failed logs err and returns how long to wait.
func (d *dbRetry) failed(err error) (pause time.Duration) {
	now := time.Now()
	why := dialect.TroubleOf(err)
	if metFullPool(d.conns, err) {
		why = poolIsFull
		err = fmt.Errorf("all %d connections of the pool are in use; if the database works, %s: %w", d.conns.Size(), stall.FullPoolRemedy, err)
	}
	if d.attempts == 0 {
		d.since = now
	}
	d.attempts++
	d.stall.Failed(dbpool.Began(err), fmt.Errorf("%s: %w", d.failure, dialect.Explain(err)))
	due := why != d.why || now.Sub(d.loggedAt) >= dbLogEvery
	if due && !d.probe.Away() {
		d.why, d.loggedAt = why, now
		args := []any{"error", errtext.Clean(err), "attempt", d.attempts}
		if why != dialect.NoTrouble {
			args = append(args, "why", string(why))
		}
		d.log.Warn(d.failure+", trying again", args...)
	}
	return min(dbPause<<min(d.attempts-1, 10), dbLongestPause)
}

const poolIsFull dialect.Trouble = "the pool is full"

// metFullPool reports whether a call has timed out while others use all connections.
func metFullPool(conns dbpool.Connections, err error) bool {
	return errors.Is(err, dialect.ErrNoAnswer) && conns.Full()
}

// stillAway returns the error of an outage if the latest try has failed. The relay then sends no
// statement of its own.
func (d *dbRetry) stillAway(ctx context.Context) error {
	if d.attempts == 0 {
		return nil
	}
	return d.probe.Poll(ctx)
}

// succeeded ends a series of errors.
func (d *dbRetry) succeeded() {
	if d.attempts == 0 {
		return
	}
	if !d.loggedAt.IsZero() {
		d.log.Info("outbox database available again", "after", time.Since(d.since).Round(time.Millisecond), "attempts", d.attempts)
	}
	d.loggedAt = time.Time{}
	d.attempts = 0
	d.stall.Worked()
}

// stalls watches the relay's kinds of statements. One kind may fail while the others work.
type stalls struct{ rounds, marks, failures, schedule, leases stall.Watch }

func (s *stalls) err() error {
	return cmp.Or(s.rounds.Err(), s.marks.Err(), s.failures.Err(), s.schedule.Err(), s.leases.Err())
}

func (s *stalls) clear() {
	for _, w := range []*stall.Watch{&s.rounds, &s.marks, &s.failures, &s.schedule, &s.leases} {
		w.Worked()
	}
}

// After a crash or a failover the database may lack its latest commits. Rows that the relay has marked
// are then pending again, and the numbers of rows in its memory may belong to new rows. If the
// transport is in a database, messages that it has accepted may be gone too. In each case the fence of
// the leases breaks, and the relay starts again.

// restartAfterFailover forgets the leases and all rows if the fence is broken. Rows that are not marked
// are then sent again, in order.
func (r *runner) restartAfterFailover(ctx context.Context) error {
	if !r.lease.from.Broken() {
		return nil
	}
	if err := r.leave(ctx); err != nil {
		return err
	}
	for _, it := range r.inFlight {
		r.drop(it)
	}
	r.outcomes.marks = nil
	r.cursor = cursor{looking: r.cursor.looking}
	return nil
}

// suspectFailover treats err as a possible failover. It renews the leases at once, or sends unmarked
// rows again if the broker is a database.
func (r *runner) suspectFailover(err error) {
	switch {
	case !r.store.Shared() || !mayHaveCrashed(err):
	case r.caps.InDatabase: // a server may lose commits in a crash, and keep its number
		r.lease.from.Break()
	default: // the renewal shows whether the server is another one
		r.lease.until = time.Time{}
	}
}

// mayHaveCrashed reports whether a database may have lost commits before err. An unknown error counts, unless
// it is the server's own answer. That may last, and each try would then send the rows again.
func mayHaveCrashed(err error) bool {
	endedHere := errors.Is(err, context.Canceled) || errors.Is(err, transport.ErrClosed)
	unknown := dialect.TroubleOf(err) == dialect.NoTrouble && !dialect.FromServer(err) && !endedHere
	return unknown || failover.MayHaveStopped(err)
}
