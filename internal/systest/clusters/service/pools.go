package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// On PostgreSQL the service uses a pool of pgx, as the guide recommends. On MariaDB it uses
// database/sql.

var pools = []config.Option{pgxdb.WithPools()}

func inTx(ctx context.Context, stack *config.Stack, fn func(tx transaction) error) error {
	pool := pgxdb.Pool(stack.DB("main"))
	if pool == nil {
		return inSQLTx(ctx, stack, fn)
	}
	return pgxoutbox.InTx(ctx, stack.Outbox("default"), pool, func(tx pgx.Tx) error {
		return fn(transaction{pgxoutbox.Tx(tx), func(query string, into any) error { return tx.QueryRow(ctx, query).Scan(into) }})
	})
}

func apply[E order](ctx context.Context, group string, events ...E) error {
	tx, err := pgxinbox.Tx(ctx)
	if errors.Is(err, pgxinbox.ErrNoTx) {
		return insert(ctx, inbox.Tx(ctx), "effects", group, events...)
	}
	if err != nil {
		return err
	}
	if err := insert(ctx, pgxoutbox.Tx(tx), "effects", group, events...); err != nil {
		return err
	}
	return cancelSometimes(ctx, tx, delivery{group, events[0].EventID()})
}

// cancelEvery is the number of a process's handler calls of which one is cancelled.
const cancelEvery = 50

// errOnPurpose is in the warnings about these calls, so that the test can tell them from others.
var errOnPurpose = errors.New("cancelled on purpose")

type delivery struct{ group, id string }

var (
	cancels sync.Map // a context.CancelCauseFunc for each delivery in its first attempt
	calls   atomic.Int64
)

// cancellable lets a handler end the context of its own delivery, as a lost lease would. The inbox's
// transaction has that context too. Later attempts are left alone, so that no event becomes a dead letter.
func cancellable(group string) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		return func(msg *message.Message) ([]*message.Message, error) {
			outer := msg.Context()
			if middleware.Attempt(outer) > 1 {
				return next(msg)
			}
			ctx, cancel := context.WithCancelCause(outer)
			defer cancel(nil)
			cancels.Store(delivery{group, msg.UUID}, cancel)
			defer cancels.Delete(delivery{group, msg.UUID})
			msg.SetContext(ctx)
			defer msg.SetContext(outer)
			out, err := next(msg)
			if err != nil && errors.Is(context.Cause(ctx), errOnPurpose) {
				err = fmt.Errorf("%w: %w", errOnPurpose, err)
			}
			return out, err
		}
	}
}

// cancelSometimes cancels the delivery of a process's first call, and of a few later ones, while they
// run statements.
func cancelSometimes(ctx context.Context, tx pgx.Tx, d delivery) (err error) {
	cancel, ok := cancels.Load(d)
	if !ok || calls.Add(1)%cancelEvery != 1 {
		return nil
	}
	time.AfterFunc(20*time.Millisecond, func() { cancel.(context.CancelCauseFunc)(errOnPurpose) })
	for err == nil {
		_, err = tx.Exec(ctx, `SELECT pg_sleep(0.005)`)
	}
	if errors.Is(context.Cause(ctx), errOnPurpose) {
		log.InfoContext(ctx, "service: handler cancelled")
	}
	return err
}
