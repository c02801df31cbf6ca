package failover

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Change is what has happened to a server between two looks.
type Change int

// The changes.
const (
	Unchanged Change = iota
	Restarted        // after a clean shutdown, so it has all commits
	Replaced         // by a failover, a crash, a restore, or in a way that cannot be told from these
)

// Watch tells whether a server may have lost commits. It is not safe for concurrent use.
type Watch struct {
	db     *sql.DB
	runner *dbpool.Runner
	last   sighting
}

// sighting is what a server has said about itself. Only PostgreSQL has the times, which are
// microseconds by its own clock. There the server's number is the time of its start.
type sighting struct {
	server     int64
	at         int64
	statsReset int64 // zero if unknown
}

const (
	askServer = `SELECT ` + dialect.ServerID
	askTimes  = askServer + `, CAST(extract(epoch FROM now()) * 1000000 AS bigint),
COALESCE(CAST(extract(epoch FROM stats_reset) * 1000000 AS bigint), 0) FROM pg_stat_archiver`
	askCheckpoint = askServer + `, CAST(extract(epoch FROM checkpoint_time) * 1000000 AS bigint) FROM pg_control_checkpoint()`
)

// NewWatch returns a watch that has not seen the server yet.
func NewWatch(db *sql.DB, runner *dbpool.Runner) *Watch { return &Watch{db: db, runner: runner} }

// Look asks the server, and returns what has changed since the last call without an error.
func (w *Watch) Look(ctx context.Context) (Change, error) {
	now, err := w.see(ctx)
	if err != nil {
		return Unchanged, err
	}
	before := w.last
	w.last = now
	switch {
	case before.server == 0 || now.server == before.server:
		return Unchanged, nil
	case now.statsReset != 0 && now.followsCleanly(before, w.checkpoint(ctx, now.server)):
		return Restarted, nil
	default:
		return Replaced, nil
	}
}

// Server returns the [dialect.ServerID] of the latest look without an error.
func (w *Watch) Server() int64 { return w.last.server }

func (w *Watch) see(ctx context.Context) (s sighting, err error) {
	if w.runner.Name() == dialect.Postgres {
		err = w.runner.Row(ctx, w.db, askTimes).Scan(&s.server, &s.at, &s.statsReset)
		if err == nil || MayHaveStopped(err) {
			return s, err
		}
	}
	s = sighting{} // also for a user who may not read the statistics
	err = w.runner.Row(ctx, w.db, askServer).Scan(&s.server)
	return s, err
}

// checkpoint returns the time of the latest checkpoint of this server, or zero if it is unknown.
func (w *Watch) checkpoint(ctx context.Context, server int64) (at int64) {
	var answered int64
	if err := w.runner.Row(ctx, w.db, askCheckpoint).Scan(&answered, &at); err != nil || answered != server {
		return 0
	}
	return at
}

// followsCleanly reports whether the server has started from the files that it had at a clean shutdown.
//
// PostgreSQL keeps its statistics only across a clean shutdown; each recovery resets them. An older copy
// of a stopped server has them too. So the latest checkpoint, which a shutdown writes, must lie
// between the earlier sighting and the start.
func (s sighting) followsCleanly(before sighting, checkpoint int64) bool {
	const second = 1_000_000 // a checkpoint's time is rounded down to it
	seen := before.at / second * second
	return s.statsReset == before.statsReset && seen <= checkpoint && checkpoint <= s.server
}
