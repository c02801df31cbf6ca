package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus/bustest"

	"github.com/seambus/seambus/internal/systest/doctest/team/platform"
)

func TestOrderGetsOneParcel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, bustest.WithConfig("seambus.yaml"), bustest.WithBus(platform.BusOptions()...))
		s, err := newShop(t.Context(), k.DB(), k.Outbox())
		if err != nil {
			t.Fatal(err)
		}
		routes := register(k.Bus(), s)
		k.Start()
		k.Duplicate(2) // both events arrive twice

		routes.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/orders/7", nil))
		k.Settle() // waits until nothing is left to do

		var n int
		if err := k.DB().QueryRow(`SELECT count(*) FROM parcels`).Scan(&n); err != nil || n != 1 {
			t.Errorf("%d parcels (%v), want 1", n, err)
		}
	})
}
