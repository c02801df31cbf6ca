package saga_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/saga"
	"github.com/seambus/seambus/transport/memory"
)

type (
	OrderPlaced  struct{ OrderID, Item string }
	OrderPaid    struct{ OrderID string }
	OrderDecided struct{ OrderID, Action string }
)

func (OrderPlaced) EventType() string       { return "order.placed" }
func (e OrderPlaced) PartitionKey() string  { return e.OrderID }
func (OrderPaid) EventType() string         { return "order.paid" }
func (e OrderPaid) PartitionKey() string    { return e.OrderID }
func (OrderDecided) EventType() string      { return "order.decided" }
func (e OrderDecided) PartitionKey() string { return e.OrderID }

var (
	Orders    = event.NewTopic("orders", OrderPlaced{})
	Payments  = event.NewTopic("payments", OrderPaid{})
	Decisions = event.NewTopic("decisions", OrderDecided{})
)

// Checkout is what the saga remembers about one order.
type Checkout struct{ Item string }

// An order ships when it is paid, and is cancelled after an hour without a payment.
func Example() {
	checkout := saga.Saga[Checkout]{Name: "checkout", Steps: []saga.Step[Checkout]{
		saga.Start(Orders, OrderPlaced.PartitionKey, func(_ context.Context, o *saga.Instance[Checkout], e OrderPlaced) error {
			o.State.Item = e.Item
			o.SetDeadline("payment", o.Time().Add(time.Hour))
			return nil
		}),
		saga.On(Payments, OrderPaid.PartitionKey, func(ctx context.Context, o *saga.Instance[Checkout], _ OrderPaid) error {
			o.Finish()
			return o.Record(ctx, Decisions, OrderDecided{o.ID(), "ship the " + o.State.Item})
		}),
		saga.OnDeadline("payment", func(ctx context.Context, o *saga.Instance[Checkout]) error {
			o.Finish()
			return o.Record(ctx, Decisions, OrderDecided{o.ID(), "cancel"})
		}),
	}}

	ctx := context.Background()
	dir, err := os.MkdirTemp("", "shop")
	exitOn(err)
	defer os.RemoveAll(dir)
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "shop.db")+"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	exitOn(err)
	defer db.Close()
	broker := memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker)
	exitOn(err)
	in, err := inbox.New(db)
	exitOn(err)
	b, err := bus.New(broker, bus.WithOutbox(box), bus.WithInbox(in))
	exitOn(err)
	running, stop := context.WithCancel(ctx)
	defer stop()
	exitOn(checkout.Register(b, box))
	bus.Handle(b, Decisions, "warehouse", func(_ context.Context, e OrderDecided) error {
		fmt.Printf("order %s: %s\n", e.OrderID, e.Action)
		stop()
		return nil
	})

	// The payment may arrive first. Its step then runs directly after the start.
	exitOn(box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, Payments, OrderPaid{"7"}) }))
	exitOn(box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, Orders, OrderPlaced{"7", "lamp"}) }))
	exitOn(b.Run(running))
	// Output: order 7: ship the lamp
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
