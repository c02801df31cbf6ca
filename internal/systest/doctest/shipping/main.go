// Command shipping is the second service of docs/guide/second-service.md.
package main

import (
	"context"
	"errors"
	"log"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// OrderPlaced has the same EventType and JSON names as in the shop.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
}

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

var Orders = event.NewTopic("orders", OrderPlaced{})

func packParcel(ctx context.Context, e OrderPlaced) error {
	log.Print("pack the parcel of order ", e.OrderID)
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO parcels VALUES ($1)`, e.OrderID)
	return err
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(sqllog.Driver))
	if err != nil {
		return err
	}
	if _, err := app.DB("main").ExecContext(ctx, `CREATE TABLE IF NOT EXISTS parcels (order_id VARCHAR(64))`); err != nil {
		return errors.Join(err, app.Close())
	}
	bus.Handle(app.Bus(), Orders, "shipping", packParcel)
	return app.Run(ctx) // until Ctrl-C
}
