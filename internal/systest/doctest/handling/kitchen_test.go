package handling_test

// This file has the code of docs/guide/events.md.

import (
	"context"
	"database/sql"
	"log"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
)

type OrderPlaced struct {
	OrderID string `json:"orderId"`
	Dish    string `json:"dish"`
}

type OrderChanged struct {
	OrderID string `json:"orderId"`
	Dish    string `json:"dish"`
	Version uint64 `json:"version"`
}

func (OrderPlaced) EventType() string       { return "order.placed" }
func (OrderChanged) EventType() string      { return "order.changed" }
func (e OrderPlaced) PartitionKey() string  { return e.OrderID }
func (e OrderChanged) PartitionKey() string { return e.OrderID }

var Orders = event.NewTopic("orders", OrderPlaced{}, OrderChanged{})

func (e OrderChanged) AggregateVersion() uint64 { return e.Version }

func registerKitchen(b *bus.Bus) {
	bus.Subscribe(b, Orders, "kitchen",
		bus.On(func(_ context.Context, e OrderPlaced) error {
			log.Printf("order %s: cook %s", e.OrderID, e.Dish)
			return nil
		}),
		bus.On(func(_ context.Context, e OrderChanged) error {
			log.Printf("order %s: cook %s instead", e.OrderID, e.Dish)
			return nil
		}))
}

// writeInvoice stands for the handler of the first page.
func writeInvoice(context.Context, OrderPlaced) error { return nil }

func registerBilling(b *bus.Bus) {
	bus.Handle(b, Orders, "billing", writeInvoice, bus.Ignore[OrderChanged]())
}

func TestContract(t *testing.T) {
	bustest.Contract(t, "contracts", Orders)
}

type PaymentDue struct {
	OrderID string `json:"orderId"`
}

func (PaymentDue) EventType() string      { return "payment.due" }
func (e PaymentDue) PartitionKey() string { return e.OrderID }

var Reminders = event.NewTopic("reminders", PaymentDue{})

func remindLater(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, id string) error {
	return box.RecordAt(ctx, tx, Reminders, time.Now().Add(72*time.Hour), PaymentDue{OrderID: id})
}

func cancelReminder(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, id string) error {
	_, err := box.CancelKey(ctx, tx, Reminders, id)
	return err
}

func registerSearch(b *bus.Bus) {
	bus.HandleBatch(b, Orders, "search", func(_ context.Context, orders []OrderPlaced) error {
		log.Printf("index %d orders", len(orders))
		return nil
	}, bus.Ignore[OrderChanged]())
}

type OrderCancelled struct {
	RequestID string `json:"-"`
	OrderID   string `json:"orderId"`
}

func (e OrderCancelled) EventID() string {
	return event.DeriveID(e.RequestID, "order.cancelled", e.OrderID)
}

func (OrderCancelled) EventType() string      { return "order.cancelled" }
func (e OrderCancelled) PartitionKey() string { return e.OrderID }

func TestRepeatedRequestCancelsEachOrderOnce(t *testing.T) {
	t.Parallel()
	k, topic := bustest.New(t), event.NewTopic("cancellations", OrderCancelled{})
	for range 2 {
		k.Record(topic, OrderCancelled{"request-1", "7"}, OrderCancelled{"request-1", "8"})
	}
	k.Recorded().Want(2)
}
