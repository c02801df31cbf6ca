package erase_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"os"
	"path/filepath"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// OrderPlaced is an event whose key is the customer.
type OrderPlaced struct{ Customer, Address string }

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.Customer }

var Orders = event.NewTopic("orders", OrderPlaced{})

// The group shipping has handled a customer's order. The customer then asks to be erased.
func ExampleEvents() {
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
	bus.Handle(b, Orders, "shipping", func(context.Context, OrderPlaced) error {
		stop()
		return nil
	})
	exitOn(box.InTx(ctx, func(tx *sql.Tx) error {
		return box.Record(ctx, tx, Orders, OrderPlaced{Customer: "customer-7", Address: "12 Mill Lane"})
	}))
	exitOn(b.Run(running))

	shop := erase.Service{Name: "shop", Outboxes: []erase.Tables{{DB: db}}, Inbox: db, Transport: broker}
	report, err := erase.Events(ctx, []erase.Service{shop}, erase.Order{
		Keys: []string{"customer-7"}, By: "ada", Why: "request 1041",
		Unhandled: true, // also events that have not reached every group yet
	})
	exitOn(err)
	for _, item := range report.Items {
		fmt.Println(item.Type, "of", item.Key, "is", item.Result)
	}
	fmt.Println("complete:", report.Complete, report.Doubts)
	// Output:
	// order.placed of customer-7 is erased
	// complete: true []
}

func exitOn(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
