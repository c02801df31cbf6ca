package extracting_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

// OrderChanged is what the monolith has always sent: the order's new status, and a version that grows.
type OrderChanged struct {
	EventID string `json:"eventId"`
	OrderID int64  `json:"orderId"`
	Status  string `json:"status"`
	Version uint64 `json:"version"`
}

func (OrderChanged) EventType() string          { return "order.changed" }
func (e OrderChanged) PartitionKey() string     { return strconv.FormatInt(e.OrderID, 10) }
func (e OrderChanged) AggregateVersion() uint64 { return e.Version }

// Validate refuses an incomplete body. The event becomes a dead letter at once and is not tried again.
func (e OrderChanged) Validate() error {
	if e.OrderID < 1 || e.Status == "" {
		return fmt.Errorf("orderId is %d and status is %.40q: both are required", e.OrderID, e.Status)
	}
	return nil
}

// Orders is the monolith's queue.
var Orders = event.NewTopic("orders", OrderChanged{})

// fromMonolith adds the event attributes that the bare JSON body lacks. The monolith does not change.
func fromMonolith(msg *message.Message) (*event.Envelope, error) {
	var e OrderChanged
	if err := json.Unmarshal(msg.Payload, &e); err != nil {
		return nil, fmt.Errorf("order: %w", err)
	}
	return &event.Envelope{ID: e.EventID, Source: "monolith", Type: e.EventType(), Data: msg.Payload}, nil
}

// Fulfillment keeps a copy of what the monolith owns.
type Fulfillment struct{ db *sql.DB }

// OnChanged is never called for a version older than the copy: the inbox drops repeated and late events.
func (f *Fulfillment) OnChanged(ctx context.Context, e OrderChanged) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO order_copies (id, status, version) VALUES ($1, $2, $3)
		ON CONFLICT (id) DO UPDATE SET status = excluded.status, version = excluded.version`, e.OrderID, e.Status, e.Version)
	return err
}

// Register subscribes to the monolith's orders.
func (f *Fulfillment) Register(b *bus.Bus) {
	bus.Handle(b, Orders, "fulfillment", f.OnChanged, bus.WithDecoder(fromMonolith))
}

// ErrBehind says that the copy is older than the version that the caller asked for.
var ErrBehind = errors.New("this version has not arrived yet")

// Status returns an order's status if the copy has reached version atLeast. With 0 every version is enough.
func (f *Fulfillment) Status(ctx context.Context, order int64, atLeast uint64) (status string, version uint64, err error) {
	err = f.db.QueryRowContext(ctx, `SELECT status, version FROM order_copies WHERE id = $1`, order).Scan(&status, &version)
	if errors.Is(err, sql.ErrNoRows) || err == nil && version < atLeast {
		return "", version, fmt.Errorf("order %d: %w: have %d, want %d", order, ErrBehind, version, atLeast)
	}
	return status, version, err
}
