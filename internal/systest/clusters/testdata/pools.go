// This file replaces pools.go, saga.go, watch.go and writes.go of the service in earlier releases. They use
// database/sql, cancel no handler, queue no statement, and run no saga and no watcher.

package main

import (
	"context"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
)

var (
	pools []config.Option
	inTx  = inSQLTx
)

func registerSaga(*config.Stack) error { return errors.ErrUnsupported }

func watchOrders(*config.Config, *bus.Bus) {}

func sendBatch(context.Context, *config.Stack, changed, changed) error { return errors.ErrUnsupported }

func handleWrites[E order](*bus.Bus) {}

func apply[E order](ctx context.Context, group string, events ...E) error {
	return insert(ctx, inbox.Tx(ctx), "effects", group, events...)
}

func cancellable(string) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc { return next }
}
