package main

import (
	"context"
	_ "embed"
	"os"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
)

//go:embed schema.sql
var schema string

func TestOrderGetsOneInvoice(t *testing.T) {
	url := os.Getenv("SEAMBUS_TEST_POSTGRES_URL")
	if url == "" {
		t.Skip("set SEAMBUS_TEST_POSTGRES_URL to a database in which the test may create a schema")
	}
	k := bustest.New(t, bustest.WithConfig("seambus.yaml"), bustest.WithDatabase("pgx", url), bustest.WithPatience(2*time.Minute))
	if _, err := k.Pool().Exec(t.Context(), schema); err != nil {
		t.Fatal(err)
	}
	shop := Shop{Pool: k.Pool(), Outbox: k.Outbox()}
	bus.Handle(k.Bus(), Orders, "billing", WriteInvoice)
	k.Start()
	k.Duplicate(1) // the broker delivers the event twice

	k.Do(func(ctx context.Context) error { return shop.Place(ctx, OrderPlaced{OrderID: "7", Cents: 990}) })
	k.Settle()

	var cents int64
	if err := k.Pool().QueryRow(t.Context(), `SELECT sum(cents) FROM invoices`).Scan(&cents); err != nil || cents != 990 {
		t.Errorf("the invoices have %d cents (%v), want 990", cents, err)
	}
}
