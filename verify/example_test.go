package verify_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"path/filepath"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/verify"
)

// OrderPlaced is an event whose key is the customer.
type OrderPlaced struct{ Customer string }

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.Customer }

var Orders = event.NewTopic("orders", OrderPlaced{})

// The group billing handles one event, and stops. A second event then waits in the outbox.
func ExampleCompare() {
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
	bus.Handle(b, Orders, "billing", func(context.Context, OrderPlaced) error {
		stop()
		return nil
	})
	place := func(tx *sql.Tx) error { return box.Record(ctx, tx, Orders, OrderPlaced{Customer: "customer-7"}) }
	exitOn(box.InTx(ctx, place))
	exitOn(b.Run(running))
	exitOn(box.InTx(ctx, place))

	shop := verify.Service{Name: "shop", Outboxes: []verify.Outbox{{DB: db}}, Inbox: db, Transport: broker}
	report, err := verify.Compare(ctx, []verify.Service{shop}, verify.Options{})
	exitOn(err)
	for _, g := range report.Groups {
		fmt.Printf("%s/%s is %s: applied %d, on its way %d, missing %d\n", g.Topic, g.Group, g.Status, g.Applied, g.OnItsWay, g.Missing)
	}
	// Output: orders/billing is waiting: applied 1, on its way 1, missing 0
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
