// This file replaces service/pools.go in earlier releases. They use database/sql, and cancel no handler.

package main

import (
	"context"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
)

var (
	pools []config.Option
	inTx  = inSQLTx
)

func apply[E order](ctx context.Context, group string, events ...E) error {
	return insert(ctx, inbox.Tx(ctx), "effects", group, events...)
}

func cancellable(string) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc { return next }
}
