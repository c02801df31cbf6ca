package main

import (
	"context"
	"strings"
	"time"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/saga"
)

// registerSaga adds a saga with one instance for each key. Its effects are those of an ordinary group. A
// few instances also have a deadline after each transaction.
func registerSaga(stack *config.Stack) error {
	type instance = saga.Instance[struct{}]
	return saga.Saga[struct{}]{Name: sagaGroup, Steps: []saga.Step[struct{}]{
		saga.Start(orders, changed.PartitionKey, func(ctx context.Context, in *instance, e changed) error {
			if strings.HasSuffix(e.Key, "0") {
				in.SetDeadline("remind", in.Time().Add(time.Second))
			}
			return insert(ctx, inbox.Tx(ctx), "effects", sagaGroup, e)
		}),
		saga.OnDeadline("remind", func(context.Context, *instance) error { return nil }),
	}}.Register(stack.Bus(), stack.Outbox("default"))
}
