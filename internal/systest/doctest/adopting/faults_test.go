package main

// This file has the code of docs/guide/testing.md.

import (
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus/bustest"
)

func startShop(t *testing.T, k *bustest.Kit) {
	if _, err := k.DB().Exec(tables); err != nil {
		t.Fatal(err)
	}
	registerBilling(k.Bus())
	k.Start()
}

func wantInvoices(t *testing.T, k *bustest.Kit, want int) {
	var n int
	if err := k.DB().QueryRow(`SELECT count(*) FROM invoices`).Scan(&n); err != nil || n != want {
		t.Errorf("%d invoices (%v), want %d", n, err, want)
	}
}

func TestFailedAttemptWritesNoInvoice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, bustest.WithConfig("seambus.yaml"))
		startShop(t, k)
		k.FailAttempt(1, nil)
		k.Record(Orders, OrderPlaced{OrderID: "7"})
		k.Settle()
		k.Retried().Key("7").Want(1)
		wantInvoices(t, k, 1)
	})
}

func TestShopSurvivesEveryCrash(t *testing.T) {
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		startShop(t, k)
		k.Record(Orders, OrderPlaced{OrderID: "7"}, OrderPlaced{OrderID: "8"})
		k.Settle()
		wantInvoices(t, k, 2)
	}, bustest.WithConfig("seambus.yaml"))
}
