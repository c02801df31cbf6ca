package main

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/transport/sqllog"
)

const page = "../../../../docs/guide/second-service.md"

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A reader copies the block into a file, so the page may leave nothing out.
func TestPageShowsTheWholeProgram(t *testing.T) {
	t.Parallel()
	_, program, _ := strings.Cut(doctest.Read(t, "main.go"), "\n") // without the package's comment
	if shown := strings.Join(doctest.Blocks(t, page, "go"), "\n\n") + "\n"; shown != program {
		t.Errorf("the Go block is not main.go:\n%s", shown)
	}
}

func TestShippingGetsAnOrderThatWasPlacedBeforeItsStart(t *testing.T) {
	page, err := filepath.Abs(page)
	must(t, err)
	shopFile := doctest.Read(t, "../adopting/seambus.yaml")
	t.Chdir(t.TempDir())
	// Both services run in this process, so they share a working directory.
	must(t, os.Mkdir("shop", 0o700))
	t.Chdir("shop")
	must(t, os.WriteFile("shop.yaml", []byte(shopFile), 0o600))
	must(t, os.WriteFile("seambus.yaml", []byte(doctest.Blocks(t, page, "yaml")[0]), 0o600))
	log := doctest.Log(t)
	start := func(run func(context.Context) error) {
		ended := make(chan error, 1)
		go func() { ended <- run(t.Context()) }()
		t.Cleanup(func() { must(t, <-ended) })
	}

	shop, err := seambus.Open(t.Context(), "shop.yaml", config.WithDrivers(sqllog.Driver))
	must(t, err)
	start(shop.Run)
	box := shop.Outbox("default")
	place := func(id string) {
		must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, Orders, OrderPlaced{id}) }))
	}
	awaitParcel := func(id string) {
		await.That(t, "shipping packs order "+id, func() bool { return strings.Contains(log.String(), "parcel of order "+id) })
	}
	place("7")
	start(run)
	awaitParcel("7")
	place("8")
	awaitParcel("8")
	doctest.Outputs(t, page, doctest.Lines(log.String(), "pack the parcel"))
}
