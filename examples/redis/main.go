// Redis is a small service on Watermill's Redis Streams. It is a module of its own, so that users of
// Seambus do not inherit its libraries. See README.md.
package main

import (
	"cmp"
	"context"
	"log"
	"net/http"
	"os"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/redis/redisdriver"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/sqllog"
)

type orderPlaced struct {
	OrderID string `json:"orderId"`
}

func (orderPlaced) EventType() string      { return "order.placed" }
func (e orderPlaced) PartitionKey() string { return e.OrderID }

var orders = event.NewTopic("orders", orderPlaced{})

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	app, err := seambus.Open(ctx, "seambus.yaml", config.WithDrivers(redisdriver.Driver, sqllog.Driver), pgxdb.WithPools())
	if err != nil {
		return err
	}
	bus.Handle(app.Bus(), orders, "billing", writeInvoice, bus.WithAnyOrder())

	mux := http.NewServeMux()
	mux.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		if err := placeOrder(r.Context(), app); err != nil {
			app.Logger().ErrorContext(r.Context(), "order was not placed", "error", err)
			http.Error(w, "the order was not placed", http.StatusInternalServerError)
		}
	})
	return app.Serve(ctx, cmp.Or(os.Getenv("LISTEN"), "127.0.0.1:8080"), mux)
}

// placeOrder commits an order and its event together, or neither.
func placeOrder(ctx context.Context, app *seambus.App) error {
	box, e := app.Outbox("default"), orderPlaced{OrderID: event.NewID()}
	return pgxoutbox.InTx(ctx, box, pgxdb.Pool(app.DB("main")), func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO orders (id) VALUES ($1)`, e.OrderID); err != nil {
			return err
		}
		return box.Record(ctx, pgxoutbox.Tx(tx), orders, e)
	})
}

// writeInvoice writes in the inbox's transaction, so a second delivery writes no second invoice.
func writeInvoice(ctx context.Context, e orderPlaced) error {
	tx, err := pgxinbox.Tx(ctx)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `INSERT INTO invoices (order_id) VALUES ($1)`, e.OrderID)
	return err
}
