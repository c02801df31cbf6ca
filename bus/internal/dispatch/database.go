package dispatch

import (
	"context"
	"errors"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/observe/stall"
)

// database handles outages of the inbox's database. Unlike the handler's dependencies, it can be
// probed directly, so it needs no circuit breaker. It is nil without an inbox, which its methods allow.
type database struct {
	probe        consume.Database // shared by all subscriptions of the inbox
	stall        *stall.Watch
	awaitResumed func(context.Context) error
}

func newDatabase(s *Subscription) *database {
	if s.Database == nil {
		return nil
	}
	return &database{probe: s.Database, stall: s.stall, awaitResumed: s.waitWhilePaused}
}

// await blocks while the database is down. It fails only if ctx is canceled.
func (db *database) await(ctx context.Context) error {
	for db != nil && db.probe.Away() {
		db.probe.Await(ctx, func(err error) { db.stall.Failed(dbpool.Began(err), dialect.Explain(err)) })
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err := db.awaitResumed(ctx); err != nil { // the subscription may have been paused meanwhile
			return err
		}
	}
	return nil
}

// recovering reports whether an outage has just ended.
func (db *database) recovering() bool { return db != nil && db.probe.Recovering() }

// causedFailure reports whether an attempt has failed because the database is down. The inbox marks
// its database errors as uncounted, so FromHandler is false for them.
func (db *database) causedFailure(ctx context.Context, v consume.Verdict) bool {
	if db == nil || v.Cause == nil || v.Action == consume.Release || v.FromHandler() || errors.Is(v.Cause, consume.ErrPostponed) {
		return false
	}
	return db.probe.Explains(ctx, v.Cause)
}
