package adopting_test

import (
	"context"
	"database/sql"
	"math/rand/v2"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"

	_ "modernc.org/sqlite" // the databases' drivers are the program's to import

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/prom"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// OrderPlaced says that a customer has placed an order.
type OrderPlaced struct {
	OrderID int64  `json:"orderId"`
	Version uint64 `json:"version"`
	Cents   int64  `json:"cents"`
}

func (OrderPlaced) EventType() string          { return "order.placed" }
func (e OrderPlaced) PartitionKey() string     { return strconv.FormatInt(e.OrderID, 10) }
func (e OrderPlaced) AggregateVersion() uint64 { return e.Version }

// Orders is the topic. It lists every event type that may be on it.
var Orders = event.NewTopic("orders", OrderPlaced{})

// Billing charges what was ordered.
type Billing struct{}

// OnPlaced writes in the transaction that stores the event's id, so a second delivery does not charge again.
func (Billing) OnPlaced(ctx context.Context, e OrderPlaced) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO charges (order_id, cents) VALUES ($1, $2)`, e.OrderID, e.Cents)
	return err
}

// Register subscribes the handler. The program and its tests call it.
func (s Billing) Register(b *bus.Bus) { bus.Handle(b, Orders, "billing", s.OnPlaced) }

func TestOrderIsChargedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		if _, err := k.DB().Exec(`CREATE TABLE charges (order_id BIGINT, cents BIGINT)`); err != nil {
			t.Fatal(err)
		}
		Billing{}.Register(k.Bus())
		k.Start()
		k.Duplicate(1)        // the broker delivers it twice
		k.FailAttempt(1, nil) // and the first attempt fails
		k.Record(Orders, OrderPlaced{OrderID: 7, Version: 1, Cents: 990})
		k.Settle()
		k.Handled().Key("7").Want(1)
		k.Skipped().Key("7").Want(1)
	})
}

// Shop takes orders.
type Shop struct{ Box *outbox.Outbox }

// Place commits the order and its event together, or neither.
func (s Shop) Place(ctx context.Context, e OrderPlaced) error {
	return s.Box.InTx(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id, cents) VALUES ($1, $2)`, e.OrderID, e.Cents); err != nil {
			return err
		}
		return s.Box.Record(ctx, tx, Orders, e)
	})
}

// Open reads the file and registers the handler.
func Open(ctx context.Context, file string) (*seambus.App, error) {
	app, err := seambus.Open(ctx, file, config.WithDrivers(memory.Driver, sqllog.Driver)) // what the transport line may name
	if err != nil {
		return nil, err
	}
	Billing{}.Register(app.Bus())
	return app, nil
}

// Serve takes orders, and handles their events until SIGTERM.
func Serve(ctx context.Context, app *seambus.App, address string) error {
	shop := Shop{Box: app.Outbox("default")}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", prom.Handler())
	mux.HandleFunc("POST /orders", func(w http.ResponseWriter, r *http.Request) {
		if err := shop.Place(r.Context(), OrderPlaced{OrderID: rand.Int64(), Version: 1, Cents: 990}); err != nil {
			http.Error(w, "the order was not placed", http.StatusInternalServerError)
		}
	})
	return app.Serve(ctx, address, mux) // it adds /healthz and /readyz
}
