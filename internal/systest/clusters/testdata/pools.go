// This file replaces service/pools.go and service/saga.go in earlier releases. They use database/sql, cancel
// no handler, and run no saga.

package main

import (
	"context"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
)

var (
	pools []config.Option
	inTx  = inSQLTx
)

func registerSaga(*config.Stack) error { return errors.ErrUnsupported }

func apply[E order](ctx context.Context, group string, events ...E) error {
	return insert(ctx, inbox.Tx(ctx), "effects", group, events...)
}

func cancellable(string) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc { return next }
}
