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
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

const (
	dbFirstBackoff = 100 * time.Millisecond // before the first retry of a statement, doubled each time
	dbMaxBackoff   = time.Second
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
	return dbRetry{probe: r.database, conns: dbpool.Of(r.cfg.DB).Connections(), log: r.log, stall: watch, failure: failure}
}

// failed logs err and returns how long to wait.
func (d *dbRetry) failed(err error) (pause time.Duration) {
	now := time.Now()
	why := dialect.TroubleOf(err)
	if timedOutInFullPool(d.conns, err) {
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
	return min(dbFirstBackoff<<min(d.attempts-1, 10), dbMaxBackoff)
}

const poolIsFull dialect.Trouble = "the pool is full"

// timedOutInFullPool reports whether a call has timed out while others use all connections.
func timedOutInFullPool(conns dbpool.Connections, err error) bool {
	return errors.Is(err, dialect.ErrNoAnswer) && conns.Full()
}

// ongoingOutage returns the error of an outage if the latest try has failed. The relay then sends no
// statement of its own.
func (d *dbRetry) ongoingOutage(ctx context.Context) error {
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
