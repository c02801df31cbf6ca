package main

import (
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestExampleRunsWithoutAServer(t *testing.T) {
	t.Parallel()
	must(t, run(t.Context(), 10))
}

func TestCheckoutSurvivesEveryCrash(t *testing.T) {
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		_, err := k.DB().Exec(createLedger)
		must(t, err)
		must(t, register(k.Bus(), k.Outbox()))
		k.Start()
		late := order(2)
		late.Trouble = unpaid // EveryCrash compares runs, so the payment must not race with the deadline
		k.Record(Orders, order(0), order(1), late, order(3))
		k.Settle()
		await.Virtual(time.Second)
		k.Settle()
		k.Record(Payments, Paid{late.OrderID})
		k.Settle()
		if r, err := audit(t.Context(), k.DB(), 4); err != nil || r.wrong > 0 {
			t.Error(r, err)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
