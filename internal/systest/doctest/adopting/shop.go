package main

import (
	"context"
	"database/sql"
	"log"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

const tables = `
	CREATE TABLE IF NOT EXISTS orders (id VARCHAR(64) PRIMARY KEY);
	CREATE TABLE IF NOT EXISTS invoices (order_id VARCHAR(64))`

// OrderPlaced is recorded when a customer places an order.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
}

// EventType identifies the event type in messages.
func (OrderPlaced) EventType() string { return "order.placed" }

// PartitionKey determines which events are handled in order.
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

// Orders is the topic. It lists every event type that may be on it.
var Orders = event.NewTopic("orders", OrderPlaced{})

func placeOrder(ctx context.Context, box *outbox.Outbox, id string) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders VALUES ($1)`, id); err != nil {
			return err
		}
		return box.Record(ctx, tx, Orders, OrderPlaced{OrderID: id})
	})
}

func writeInvoice(ctx context.Context, e OrderPlaced) error {
	log.Print("write the invoice of order ", e.OrderID)
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO invoices VALUES ($1)`, e.OrderID)
	return err
}

func registerBilling(b *bus.Bus) {
	bus.Handle(b, Orders, "billing", writeInvoice)
}
