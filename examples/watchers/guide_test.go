package watchers_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/watchers"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestGuideShowsTestedCode(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 3, "../../docs/guide/watch.md", "guide_test.go", "testdata/seambus.yaml")
}

type OfferMade struct {
	SKU   string
	Cents int64
}

func (OfferMade) EventType() string      { return "offer.made" }
func (e OfferMade) PartitionKey() string { return e.SKU }

type PriceChanged struct{ SKU string }

func (PriceChanged) EventType() string      { return "price.changed" }
func (e PriceChanged) PartitionKey() string { return e.SKU }

var (
	Offers = event.NewTopic("offers", OfferMade{})
	Prices = event.NewTopic("prices", PriceChanged{})
)

const pricesTable = `CREATE TABLE prices (sku text, cents integer); INSERT INTO prices VALUES ('tea', 100)`

type Catalog struct{ Outbox *outbox.Outbox }

func (c Catalog) OnOffer(ctx context.Context, e OfferMade) error {
	tx := inbox.Tx(ctx)
	if _, err := tx.ExecContext(ctx, `UPDATE prices SET cents = $1 WHERE sku = $2`, e.Cents, e.SKU); err != nil {
		return err
	}
	return c.Outbox.Record(ctx, tx, Prices, PriceChanged{SKU: e.SKU})
}

func newPrices(app *seambus.App) *watchers.Cache[int64] {
	load := func(ctx context.Context, sku string) (cents int64, err error) {
		err = app.DB("main").QueryRowContext(ctx, `SELECT cents FROM prices WHERE sku = $1`, sku).Scan(&cents)
		return cents, err
	}
	return watchers.NewCache(app.Bus(), Prices, PriceChanged.PartitionKey, load)
}

func addStream(app *seambus.App, mux *http.ServeMux) {
	mux.Handle("GET /prices/changes", watchers.NewStream[PriceChanged](app.Bus(), Prices, app.Stopping()))
}

func TestEachProcessClearsItsCacheAndTellsItsBrowsersUntilItStops(t *testing.T) {
	t.Parallel()
	type process struct {
		app    *seambus.App
		prices *watchers.Cache[int64]
		stream *bufio.Reader
		stop   func()
	}
	var processes []process
	database := "DATABASE_URL=sqlite://" + filepath.Join(t.TempDir(), "catalog.db")
	for i := range 2 {
		app, err := seambus.Open(t.Context(), "testdata/seambus.yaml", config.WithDrivers(sqllog.Driver), config.WithEnvironment([]string{database}))
		must(t, err)
		if i == 0 {
			_, err = app.DB("main").Exec(pricesTable)
			must(t, err)
		}
		prices, mux := newPrices(app), http.NewServeMux()
		addStream(app, mux)
		bus.Handle(app.Bus(), Offers, "catalog", Catalog{app.Outbox("default")}.OnOffer)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- app.Run(ctx) }()
		server := httptest.NewServer(mux)
		t.Cleanup(func() {
			must(t, <-ended)
			server.Close()
		})
		await.Receive(t, "the bus is ready", app.Bus().Ready())
		res, err := server.Client().Get(server.URL + "/prices/changes")
		must(t, err)
		t.Cleanup(func() { _ = res.Body.Close() })
		if cents, err := prices.Get(t.Context(), "tea"); cents != 100 || res.Header.Get("Content-Type") != "text/event-stream" {
			t.Fatalf("tea costs %d, %v; the stream has the headers %v", cents, err, res.Header)
		}
		processes = append(processes, process{app, prices, bufio.NewReader(res.Body), stop})
	}

	must(t, processes[0].app.Bus().Publish(t.Context(), Offers, OfferMade{SKU: "tea", Cents: 120}))
	for _, p := range processes {
		await.Success(t, "the cache has the new price", func() error {
			if cents, err := p.prices.Get(t.Context(), "tea"); cents != 120 {
				return fmt.Errorf("%d, %v", cents, err)
			}
			return nil
		})
		for line := ""; line != `data: {"SKU":"tea"}`+"\n"; {
			var err error
			line, err = p.stream.ReadString('\n')
			must(t, err)
		}
	}
	for _, p := range processes {
		p.stop()
		_, err := io.ReadAll(p.stream)
		must(t, err)
	}
}

// priceRemoved is a type that only a newer release knows. Watchers miss it.
type priceRemoved struct{}

func (priceRemoved) EventType() string    { return "price.removed" }
func (priceRemoved) PartitionKey() string { return "tea" }

var newerPrices = event.NewTopic("prices", priceRemoved{})

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
