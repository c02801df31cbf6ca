package main

import (
	"context"
	"slices"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/sqs"
)

var drivers = slices.Concat([]transport.Driver{kafka.Driver, sqs.Driver, sqllog.Driver}, natsDrivers, rabbitDrivers)

func handleBatches[E order](b *bus.Bus) {
	bus.HandleBatch(b, orders, "batch", func(ctx context.Context, events []E) error {
		return apply(ctx, "batch", events...)
	}, bus.WithMiddleware(timeHandler, cancellable("batch")))
}
