package main

import (
	"context"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
)

// watchOrders adds a watcher that logs its calls, if the file has the key watch.
func watchOrders(cfg *config.Config, b *bus.Bus) {
	if len(cfg.Watch) == 0 {
		return
	}
	bus.Watch(b, orders,
		func(ctx context.Context, e changed) { log.InfoContext(ctx, "service: watcher called", "id", e.ID) },
		bus.OnMissed(func(ctx context.Context) { log.InfoContext(ctx, "service: watcher told") }))
}
