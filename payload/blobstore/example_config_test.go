package blobstore_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"log/slog"
	"os"

	_ "modernc.org/sqlite"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/payload/blobstore"
	"github.com/seambus/seambus/transport/sqllog"
)

type InvoiceRendered struct {
	Number string
	PDF    []byte
}

func (InvoiceRendered) EventType() string      { return "invoice.rendered" }
func (e InvoiceRendered) PartitionKey() string { return e.Number }

var Invoices = event.NewTopic("invoices", InvoiceRendered{})

// The sql transport accepts messages of up to 1 MiB. With a payload store, a larger event needs no special code.
func Example() {
	ctx := context.Background()
	dir, _ := os.MkdirTemp("", "invoicing")
	defer os.RemoveAll(dir)
	app, err := seambus.Open(ctx, "testdata/seambus.yaml",
		config.WithDrivers(sqllog.Driver),
		config.WithPayloadDriver(blobstore.Open),
		config.WithEnvironment([]string{"DATABASE_URL=sqlite://" + dir + "/main.db", "PAYLOADS_URL=file://" + dir}),
		config.WithLogger(slog.New(slog.DiscardHandler)),
	)
	if err != nil {
		log.Fatal(err)
	}

	archived := make(chan string, 1)
	bus.Handle(app.Bus(), Invoices, "archive", func(_ context.Context, e InvoiceRendered) error {
		archived <- fmt.Sprintf("archived invoice %s with %d bytes", e.Number, len(e.PDF))
		return nil
	})

	err = app.RunWith(ctx, func(ctx context.Context) error {
		box, pdf := app.Outbox(""), make([]byte, 2_000_000)
		err := box.InTx(ctx, func(tx *sql.Tx) error {
			return box.Record(ctx, tx, Invoices, InvoiceRendered{Number: "41", PDF: pdf})
		})
		if err == nil {
			fmt.Println(<-archived)
		}
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: archived invoice 41 with 2000000 bytes
}
