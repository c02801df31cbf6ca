package main

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport/sqllog"
)

// docs/guide/production.md says that the functions which shop_test.go tests in memory also run on
// the pgx pool, with the file of that page and beside code that uses pgx.
func TestFirstServiceRunsUnchangedOnThePgxPool(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	if _, err := d.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog).Exec(tables); err != nil {
		t.Fatal(err)
	}
	app, err := seambus.Open(t.Context(), "../../../../examples/service/seambus.yaml",
		config.WithDrivers(sqllog.Driver), pgxdb.WithPools(), config.WithEnvironment([]string{"DATABASE_URL=" + d.DSN}))
	if err != nil {
		t.Fatal(err)
	}
	bus.Handle(app.Bus(), Orders, "billing", writeInvoice)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- app.Run(ctx) }()
	defer func() {
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}()
	box, pool := app.Outbox("default"), pgxdb.Pool(app.DB("main"))

	if err := box.Record(ctx, app.DB("main"), Orders, OrderPlaced{OrderID: "6"}); err == nil {
		t.Fatal("Record has accepted the pool: the file lacks require_tx")
	}
	err = errors.Join(placeOrder(ctx, box, "7"), pgxoutbox.InTx(ctx, box, pool, func(tx pgx.Tx) error {
		return box.Record(ctx, pgxoutbox.Tx(tx), Orders, OrderPlaced{OrderID: "8"})
	}))
	if err != nil {
		t.Fatal(err)
	}
	await.Success(t, "orders 7 and 8 have an invoice", func() error {
		var got string
		err := pool.QueryRow(ctx, `SELECT coalesce(string_agg(order_id, ' ' ORDER BY order_id), '') FROM invoices`).Scan(&got)
		if err == nil && got != "7 8" {
			return fmt.Errorf("the invoices are for %q", got)
		}
		return err
	})
}
