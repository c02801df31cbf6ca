package inbox

import (
	"context"
	"database/sql"
	"time"

	"github.com/seambus/seambus/inbox/internal/replay"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/observe/sharedlog"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// Operator inspects and changes an inbox on behalf of operators and their tools. Its methods work
// directly on the database, so they need no running handler and cover all groups that use it.
//
// [Inbox] embeds an Operator, so call the methods on the inbox: in.Redrive(ctx, order). Pass
// &in.Operator to a tool that needs nothing else. Only [New] creates a usable Operator; do not copy
// it.
//
//   - Find dead letters: [Operator.Parked], [Operator.Causes], [Operator.Select], [Operator.SelectBlocked].
//   - Resolve them: [Operator.Redrive], [Operator.Discard].
//   - End the wait for a retry: [Operator.TryNow], [Operator.GiveUp].
//   - Stop a subscription: [Operator.Pause], [Operator.Resume].
//   - Handle past events: [Operator.Backfill], [Operator.HandleAgain].
//   - Monitor: [Operator.Backlog], [Operator.Activities], [Operator.Observe].
//   - See what happened: [Operator.Records], [Operator.Audits].
type Operator struct {
	// The handlers of the Inbox use these fields too.
	db      *sql.DB
	config  config
	log     *sharedlog.Logger
	store   *store.Store // nil after Plan
	queue   queue        // nil on a server
	past    pastKeys
	replays *replay.Set

	ahead int // how many past events of a backfill may wait for their handlers
}

// transact runs fn in a transaction. If the database ends the transaction because of a deadlock,
// transact starts again, so fn must not rely on values that it set before.
func (op *Operator) transact(ctx context.Context, fn func(*sql.Tx) error) error {
	return op.transactWithin(ctx, op.store.Pool.Idle(), fn)
}

// idleLimit returns how long a transaction that stores p may be idle. For the server, that includes
// the time in which the client encodes and sends the payload.
func (op *Operator) idleLimit(p *store.Parked) time.Duration {
	return op.store.Pool.Idle() + clock.Transfer(len(p.Message.Payload))
}

// transactWithin is transact for a transaction that may be idle for this long.
func (op *Operator) transactWithin(ctx context.Context, idle time.Duration, fn func(*sql.Tx) error) error {
	defer op.queue.enter(ctx)()
	return dialect.RetryDeadlocks(ctx, func() (err error) {
		tx, err := op.store.Pool.Begin(ctx, op.store.OwnLevel())
		if err != nil {
			return err
		}
		defer func() { tx.End(err) }()
		if err := tx.LimitIdle(idle); err != nil {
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
