package bus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// A hook turns a dead letter into a follow-up event, which inherits the tenant.
func ExampleOnDeadLetter() {
	check := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp("", "parcels")
	check(err)
	defer os.RemoveAll(dir)
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "parcels.db")+"?_pragma=journal_mode(WAL)&_pragma=busy_timeout(10000)&_txlock=immediate")
	check(err)
	defer db.Close()
	broker := memory.New()
	defer broker.Close()
	box, err := outbox.New(db, broker)
	check(err)
	in, err := inbox.New(db)
	check(err)
	b, err := bus.New(broker, bus.WithOutbox(box), bus.WithInbox(in), bus.WithPropagatedHeaders("tenant"))
	check(err)

	parcels, returns := event.NewTopic("parcels", shipped{}), event.NewTopic("returns", shipped{})
	deliver := func(context.Context, shipped) error { return bus.Permanent(errors.New("no such city")) }
	bus.Handle(b, parcels, "delivery", deliver, bus.OnDeadLetter(func(ctx context.Context, e shipped, cause error) error {
		fmt.Println("cannot deliver:", cause)
		return box.Record(ctx, inbox.Tx(ctx), returns, e)
	}))
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	bus.Handle(b, returns, "warehouse", func(ctx context.Context, e shipped) error {
		fmt.Println("order", e.Order, "returns to", event.Header(ctx, "tenant"))
		stop()
		return nil
	})

	check(box.InTx(ctx, func(tx *sql.Tx) error {
		return box.Record(event.WithHeader(ctx, "tenant", "acme"), tx, parcels, shipped{Order: "7", City: "Atlantis"})
	}))
	check(b.Run(ctx))
	// Output:
	// cannot deliver: no such city
	// order 7 returns to acme
}
