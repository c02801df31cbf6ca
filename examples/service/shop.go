package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// OrderPlaced is recorded when a customer places an order.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
	Cents   int64  `json:"cents"`
}

// EventType identifies the event type in messages.
func (OrderPlaced) EventType() string { return "order.placed" }

// PartitionKey keeps the events of one order in order.
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

// Orders is the topic. It lists every event type that may be on it.
var Orders = event.NewTopic("orders", OrderPlaced{})

// Shop takes orders.
type Shop struct {
	Pool   *pgxpool.Pool
	Outbox *outbox.Outbox
}

// PostOrder places the order in a request such as {"cents": 990}, and answers with its id.
func (s Shop) PostOrder(w http.ResponseWriter, r *http.Request) {
	var order OrderPlaced
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1024)).Decode(&order); err != nil || order.Cents <= 0 {
		http.Error(w, `the body must be like {"cents": 990}, with more than 0 cents`, http.StatusBadRequest)
		return
	}
	order.OrderID = event.NewID()
	if err := s.Place(r.Context(), order); err != nil {
		slog.ErrorContext(r.Context(), "order was not placed", "error", err)
		http.Error(w, "the order was not placed", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	_ = json.NewEncoder(w).Encode(order) //nolint:errchkjson // it fails only if the client has left
}

// Place commits the order and its event together, or neither.
func (s Shop) Place(ctx context.Context, e OrderPlaced) error {
	return pgxoutbox.InTx(ctx, s.Outbox, s.Pool, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO orders (id, cents) VALUES ($1, $2)`, e.OrderID, e.Cents); err != nil {
			return err
		}
		return s.Outbox.Record(ctx, pgxoutbox.Tx(tx), Orders, e)
	})
}

// WriteInvoice writes in the transaction that stores the event's id, so a second delivery writes
// no second invoice.
func WriteInvoice(ctx context.Context, e OrderPlaced) error {
	tx, err := pgxinbox.Tx(ctx)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `INSERT INTO invoices (order_id, cents) VALUES ($1, $2)`, e.OrderID, e.Cents)
	return err
}
