package handling_test

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

type OrderPlaced struct {
	OrderID string `json:"orderId"`
	Dish    string `json:"dish"`
}

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

type OrderCancelled struct {
	OrderID string `json:"orderId"`
}

func (OrderCancelled) EventType() string      { return "order.cancelled" }
func (e OrderCancelled) PartitionKey() string { return e.OrderID }

type OrderArchived struct {
	OrderID string `json:"orderId"`
}

func (OrderArchived) EventType() string      { return "order.archived" }
func (e OrderArchived) PartitionKey() string { return e.OrderID }

var Orders = event.NewTopic("orders", OrderPlaced{}, OrderCancelled{}, OrderArchived{})

type PaymentDue struct {
	OrderID string `json:"orderId"`
}

func (PaymentDue) EventType() string      { return "payment.due" }
func (e PaymentDue) PartitionKey() string { return e.OrderID }

var Reminders = event.NewTopic("reminders", PaymentDue{})

// PlaceOrder stores the order and schedules a reminder.
func PlaceOrder(ctx context.Context, box *outbox.Outbox, id string) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		return box.RecordAt(ctx, tx, Reminders, time.Now().Add(72*time.Hour), PaymentDue{OrderID: id})
	})
}

// PayOrder stores the payment and cancels the reminder.
func PayOrder(ctx context.Context, box *outbox.Outbox, id string) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		_, err := box.CancelKey(ctx, tx, Reminders, id)
		return err
	})
}

// Printer prints orders in the kitchen. It prints an order once for each idempotency key.
type Printer interface {
	Print(ctx context.Context, idempotencyKey, dish string) error
}

var (
	ErrNoPaper     = errors.New("printer has no paper")
	ErrUnknownDish = errors.New("unknown dish")
)

type Kitchen struct{ printer Printer }

func (k *Kitchen) OnPlaced(ctx context.Context, e OrderPlaced) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO kitchen (order_id, dish) VALUES (?, ?)`, e.OrderID, e.Dish)
	if err != nil {
		return err // try again, with growing delays
	}
	err = k.printer.Print(ctx, bus.IdempotencyKey(ctx), e.Dish)
	switch {
	case errors.Is(err, ErrNoPaper):
		return bus.RetryAfter(err, time.Minute)
	case errors.Is(err, ErrUnknownDish):
		return bus.Permanent(err) // dead letter
	}
	return err
}

func (k *Kitchen) OnCancelled(ctx context.Context, e OrderCancelled) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `DELETE FROM kitchen WHERE order_id = ?`, e.OrderID)
	return err
}

func (k *Kitchen) Register(b *bus.Bus) {
	bus.Subscribe(b, Orders, "kitchen",
		bus.On(k.OnPlaced),
		bus.On(k.OnCancelled),
		bus.Ignore[OrderArchived](),
		bus.WithTimeout(10*time.Second))
}

// Search is the client of a search index.
type Search interface {
	Add(ctx context.Context, orders []OrderPlaced) error
}

func RegisterSearch(b *bus.Bus, index Search) {
	bus.HandleBatch(b, Orders, "search", index.Add, bus.WithBatchSize(500),
		bus.Ignore[OrderCancelled](), bus.Ignore[OrderArchived]())
}
