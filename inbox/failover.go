package inbox

import (
	"context"
	"database/sql"
	"errors"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/failover"
)

// A delivery may have a [failover.Fence]. The inbox then neither handles nor parks the event on
// another server, which may lack earlier events of the key.

// findServer sets the server on which the event may be claimed.
func (h *handling) findServer() (err error) {
	if h.event.Server, err = failover.Delivered.From(h.ctx).ServerFor(h.ctx, h.in.db); err != nil {
		return consume.Uncounted(h.wrap("begin", err))
	}
	return nil
}

// breakFences calls breakFence for each event that err names. It runs after the rollback, because a
// broken fence cancels the context of the transaction.
func (b *batch) breakFences(err error) {
	named, _ := err.(event.BatchError) //nolint:errorlint // run does not wrap it
	for i, cause := range named {
		named[i] = breakFence(b.events[i].ctx, cause)
	}
}

// transactFenced is transact for a change to the event that ctx delivers.
func (in *Inbox) transactFenced(ctx context.Context, fn func(tx *sql.Tx) error) error {
	server, err := failover.Delivered.From(ctx).ServerFor(ctx, in.db)
	if err != nil {
		return err
	}
	return breakFence(ctx, in.transact(ctx, func(tx *sql.Tx) error {
		if err := in.store.CheckServer(ctx, tx, server); err != nil {
			return err
		}
		return fn(tx)
	}))
}

// breakFence returns err. If another server has answered, it makes the subscription read the event
// of ctx again, and the error costs no attempt.
func breakFence(ctx context.Context, err error) error {
	if !errors.Is(err, failover.ErrOtherServer) {
		return err
	}
	failover.Delivered.From(ctx).Break()
	return consume.Uncounted(err)
}
