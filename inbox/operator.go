package inbox

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/inbox/internal/replay"
	"github.com/seambus/seambus/internal/dialect"
	"github.com/seambus/seambus/internal/parts"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// Operator has the methods with which operators and their tools read and change an inbox. Each [Inbox] contains one.
type Operator struct {
	db      *sql.DB
	config  config
	log     *parts.Logger
	store   *store.Store
	queue   queue
	ahead   int // how many past events of a backfill may wait for their handlers
	past    pastKeys
	replays *replay.Set
}

// transact runs fn in a transaction. If the database ends the transaction because of a deadlock,
// transact starts again, so fn must not rely on values that it set before.
func (in *Operator) transact(ctx context.Context, fn func(*sql.Tx) error) error {
	defer in.queue.enter(ctx)()
	return dialect.RetryDeadlocks(ctx, func() (err error) {
		tx, err := in.store.Pool.Begin(ctx, in.store.OwnLevel())
		if err != nil {
			return err
		}
		defer func() { tx.End(err) }()
		if err := tx.LimitIdle(in.store.Pool.Idle()); err != nil {
			return err
		}
		if err := fn(tx.SQL); err != nil {
			return err
		}
		return tx.Commit()
	})
}

// pause waits for d. It returns an error if ctx has ended.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// convert returns the result of to for each element.
func convert[From, To any](all []From, to func(*From) To) (converted []To) {
	for i := range all {
		converted = append(converted, to(&all[i]))
	}
	return converted
}
