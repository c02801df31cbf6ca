// This file replaces service/recent.go for v0.1.0, which has neither batches nor the transport sql.

package main

import (
	"context"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

var drivers = []transport.Driver{kafka.Driver}

func handleBatches[E order](b *bus.Bus) {
	bus.Handle(b, orders, "batch", func(ctx context.Context, e E) error { return apply(ctx, "batch", e) })
}
