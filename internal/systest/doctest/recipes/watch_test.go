package recipes_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/outbox"
)

func TestPageOfWatchersShowsTestedCode(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 2, "../../../../docs/guide/watch.md", "watch_test.go", "watch.yaml")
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

type Catalog struct{ Outbox *outbox.Outbox }

func (c Catalog) OnOffer(ctx context.Context, e OfferMade) error {
	tx := inbox.Tx(ctx)
	if _, err := tx.ExecContext(ctx, `UPDATE prices SET cents = $1 WHERE sku = $2`, e.Cents, e.SKU); err != nil {
		return err
	}
	return c.Outbox.Record(ctx, tx, Prices, PriceChanged{SKU: e.SKU})
}

type Cache struct {
	Load    func(ctx context.Context, sku string) (cents int64, err error) // from the primary database
	ready   <-chan struct{}
	entries sync.Map
}

func (c *Cache) Register(b *bus.Bus) {
	c.ready = b.Ready()
	bus.Watch(b, Prices, func(_ context.Context, e PriceChanged) { c.entries.Delete(e.SKU) },
		bus.OnMissed(func(context.Context) { c.entries.Clear() }))
}

func (c *Cache) Price(ctx context.Context, sku string) (int64, error) {
	select {
	case <-c.ready:
	default: // the watcher does not get all events yet
		return c.Load(ctx, sku)
	}
	// Add the entry before the load. An event during the load then deletes it, with the old price.
	v, _ := c.entries.LoadOrStore(sku, new(atomic.Pointer[int64]))
	entry := v.(*atomic.Pointer[int64])
	if cents := entry.Load(); cents != nil {
		return *cents, nil
	}
	cents, err := c.Load(ctx, sku)
	if err != nil {
		c.entries.CompareAndDelete(sku, entry)
		return 0, err
	}
	entry.Store(&cents)
	return cents, nil
}

// cached is a kit with a catalog and its cache. Tea costs 100.
type cached struct {
	*bustest.Kit
	Cache

	t      *testing.T
	loads  int
	loaded func() // runs once, between a read and its return
}

func newCached(t *testing.T) *cached {
	t.Helper()
	c := &cached{Kit: bustest.New(t), t: t}
	exec(t, c.DB(), `CREATE TABLE prices (sku text, cents integer); INSERT INTO prices VALUES ('tea', 100)`)
	c.Load = func(ctx context.Context, sku string) (cents int64, err error) {
		c.loads++
		err = c.DB().QueryRowContext(ctx, `SELECT cents FROM prices WHERE sku = $1`, sku).Scan(&cents)
		if then := c.loaded; then != nil {
			c.loaded = nil
			then()
		}
		return cents, err
	}
	bus.Handle(c.Bus(), Offers, "catalog", Catalog{c.Outbox()}.OnOffer)
	c.Register(c.Bus())
	return c
}

func (c *cached) offer(cents int64) {
	c.Record(Offers, OfferMade{SKU: "tea", Cents: cents})
	c.Settle()
}

func (c *cached) want(cents int64, loads int) {
	c.t.Helper()
	if got, err := c.Price(c.t.Context(), "tea"); err != nil || got != cents || c.loads != loads {
		c.t.Errorf("got %d after %d loads, %v; want %d after %d", got, c.loads, err, cents, loads)
	}
}

func TestCacheLoadsAgainAfterAChangeOrAMissedEvent(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCached(t)
		c.want(100, 1)
		c.Start()
		c.want(100, 2) // nothing is kept from before the start
		c.want(100, 2)
		c.offer(120)
		c.want(120, 3)
		exec(t, c.DB(), `UPDATE prices SET cents = 130; UPDATE seambus_watch_ends SET position = position + 1`)
		c.Settle()
		c.want(130, 4)
	})
}

func TestCacheDoesNotKeepAPriceThatChangedDuringItsLoad(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCached(t)
		c.Start()
		c.loaded = func() { c.offer(120) }
		c.want(100, 1)
		c.want(120, 2)
	})
}

type Ticker struct {
	Stopping <-chan struct{} // app.Stopping()
	browsers sync.Map        // the queue of each browser, and the function that disconnects it
}

func (t *Ticker) Register(b *bus.Bus) {
	bus.Watch(b, Prices, func(_ context.Context, e PriceChanged) {
		for queue, disconnect := range t.browsers.Range {
			select {
			case queue.(chan PriceChanged) <- e:
			default: // never wait for a slow browser
				disconnect.(context.CancelFunc)()
			}
		}
	}, bus.OnMissed(func(context.Context) {
		for _, disconnect := range t.browsers.Range {
			disconnect.(context.CancelFunc)()
		}
	}))
}

func (t *Ticker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, disconnect := context.WithCancel(r.Context())
	defer disconnect()
	queue := make(chan PriceChanged, 256)
	t.browsers.Store(queue, disconnect)
	defer t.browsers.Delete(queue)
	w.Header().Set("Content-Type", "text/event-stream")
	for out := http.NewResponseController(w); out.Flush() == nil; {
		_ = out.SetWriteDeadline(time.Time{}) // only writes have a deadline
		select {
		case e := <-queue:
			data, err := json.Marshal(e)
			if err != nil {
				return
			}
			_ = out.SetWriteDeadline(time.Now().Add(5 * time.Second))
			fmt.Fprintf(w, "data: %s\n\n", data)
		case <-ctx.Done():
			return
		case <-t.Stopping:
			return
		}
	}
}

func TestBrowsersOfEachReplicaGetAChangeAndTheirStreamsEndWithTheApp(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetInbox, dialect.SetOutbox, dialect.SetLog, dialect.SetWatch)
	exec(t, db, `CREATE TABLE prices (sku text, cents integer)`)
	var streams []*bufio.Reader
	var stops []func() error
	for i := range 2 {
		app := open(t, "watch.yaml", "DATABASE_URL="+d.DSN)
		ticker := &Ticker{Stopping: app.Stopping()}
		ticker.Register(app.Bus())
		bus.Handle(app.Bus(), Offers, "catalog", Catalog{app.Outbox("default")}.OnOffer)
		run(t, app)
		server := httptest.NewServer(ticker)
		t.Cleanup(server.Close)
		client := server.Client()
		client.Timeout = time.Minute
		res, err := client.Get(server.URL)
		must(t, err)
		t.Cleanup(func() { _ = res.Body.Close() })
		streams, stops = append(streams, bufio.NewReader(res.Body)), append(stops, app.Close)
		if i == 1 {
			must(t, app.Bus().Publish(t.Context(), Offers, OfferMade{SKU: "tea"}))
		}
	}
	for _, stream := range streams {
		if line, err := stream.ReadString('\n'); line != `data: {"SKU":"tea"}`+"\n" {
			t.Fatalf("got %q, %v", line, err)
		}
	}
	for i, stream := range streams {
		must(t, stops[i]())
		_, err := io.ReadAll(stream)
		must(t, err)
	}
}

// stalled is a browser that reads nothing until resume is closed.
type stalled struct {
	*httptest.ResponseRecorder

	resume chan struct{}
}

func (s stalled) Write(p []byte) (int, error) {
	<-s.resume
	return len(p), nil
}

func TestBrowserIsDisconnectedIfItIsSlowOrMayHaveMissedEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, ticker := bustest.New(t), new(Ticker)
		ticker.Register(k.Bus())
		k.Start()
		connect := func(w http.ResponseWriter) <-chan struct{} {
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				ticker.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
			}()
			synctest.Wait()
			return ended
		}
		slow := stalled{httptest.NewRecorder(), make(chan struct{})}
		ended := connect(slow)
		for n := range 260 {
			k.Publish(Prices, PriceChanged{SKU: fmt.Sprint(n)})
		}
		k.Settle() // fails if the watcher waits
		close(slow.resume)
		await.Receive(t, "the slow browser is disconnected", ended)

		ended = connect(httptest.NewRecorder())
		exec(t, k.DB(), `UPDATE seambus_watch_ends SET position = position + 1`)
		k.Settle()
		await.Receive(t, "the browser is disconnected after a missed event", ended)
	})
}
