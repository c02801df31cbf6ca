package main

import (
	"context"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

var drivers = append([]transport.Driver{kafka.Driver, sqs.Driver, sqllog.Driver}, natsDrivers...)

func handleBatches[E order](b *bus.Bus) {
	bus.HandleBatch(b, orders, "batch", func(ctx context.Context, events []E) error {
		return apply(ctx, "batch", events...)
	}, bus.WithMiddleware(timeHandler, cancellable("batch")))
}
