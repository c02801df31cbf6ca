package main

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus/bustest"
)

func TestOrderGetsOneInvoice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, bustest.WithConfig("seambus.yaml"))
		if _, err := k.DB().Exec(tables); err != nil {
			t.Fatal(err)
		}
		registerBilling(k.Bus())
		k.Start()
		k.Duplicate(1) // the next event arrives twice

		k.Do(func(ctx context.Context) error { return placeOrder(ctx, k.Outbox(), "7") })
		k.Settle() // waits until nothing is left to do

		var n int
		if err := k.DB().QueryRow(`SELECT count(*) FROM invoices`).Scan(&n); err != nil || n != 1 {
			t.Errorf("%d invoices (%v), want 1", n, err)
		}
	})
}
