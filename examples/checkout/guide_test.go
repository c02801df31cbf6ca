package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const page = "../../docs/guide/sagas.md"

func TestGuideShowsThisSaga(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 3, page, "checkout.go", "events.go", "guide_test.go")
}

func TestProgramPrintsWhatTheGuideShows(t *testing.T) {
	testlevel.All(t)
	file, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must(t, err)
	defer file.Close()
	defer func(stdout *os.File) { os.Stdout = stdout }(os.Stdout)
	os.Stdout = file
	must(t, run(t.Context(), 200))
	doctest.Outputs(t, page, doctest.Read(t, file.Name()))
}

func TestSoldOutOrderIsRefunded(t *testing.T) {
	bustest.EveryOrder(t, func(t *testing.T, k *bustest.Kit) {
		if err := checkout.Register(k.Bus(), k.Outbox()); err != nil {
			t.Fatal(err)
		}
		k.Start()
		k.Record(Orders, Placed{OrderID: "7", Patience: time.Hour})
		k.Record(Payments, Paid{"7"})
		k.Record(Stock, SoldOut{"7"})
		k.Settle()
		k.Recorded().Topic("decisions").Want(2) // cancel and refund
	}, bustest.WithConfig("testdata/seambus.yaml"))
}
