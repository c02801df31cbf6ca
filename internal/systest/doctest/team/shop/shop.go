package main

import (
	"context"
	"database/sql"
	"log/slog"
	"net/http"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

type orderPlaced struct {
	OrderID string `json:"orderId"`
}

func (orderPlaced) EventType() string      { return "order.placed" }
func (e orderPlaced) PartitionKey() string { return e.OrderID }

type orderBilled struct {
	OrderID string `json:"orderId"`
}

func (orderBilled) EventType() string      { return "order.billed" }
func (e orderBilled) PartitionKey() string { return e.OrderID }

var (
	orders   = event.NewTopic("orders", orderPlaced{})
	invoices = event.NewTopic("invoices", orderBilled{})
)

const tables = `
	CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY);
	CREATE TABLE IF NOT EXISTS parcels (order_id TEXT)`

type shop struct{ box *outbox.Outbox }

func newShop(ctx context.Context, db *sql.DB, box *outbox.Outbox) (*shop, error) {
	if _, err := db.ExecContext(ctx, tables); err != nil { // or use your migration tool
		return nil, err
	}
	return &shop{box: box}, nil
}

func register(b *bus.Bus, s *shop) http.Handler {
	bus.Handle(b, orders, "billing", s.bill)
	bus.Handle(b, invoices, "shipping", s.ship)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders/{id}", s.place)
	return mux
}

func (s *shop) place(w http.ResponseWriter, r *http.Request) {
	ctx, id := r.Context(), r.PathValue("id")
	err := s.box.InTx(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders VALUES ($1)`, id); err != nil {
			return err
		}
		return s.box.Record(ctx, tx, orders, orderPlaced{OrderID: id})
	})
	if err != nil {
		slog.ErrorContext(ctx, "order not placed", "error", err)
		w.WriteHeader(http.StatusInternalServerError)
	}
}

func (s *shop) bill(ctx context.Context, e orderPlaced) error {
	return s.box.Record(ctx, inbox.Tx(ctx), invoices, orderBilled(e))
}

func (s *shop) ship(ctx context.Context, e orderBilled) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO parcels VALUES ($1)`, e.OrderID)
	return err
}
