package scenarios_test

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

const callTakes = 20 * time.Second

func TestRolloutDisturbsNeitherCallsNorWatchers(t *testing.T) {
	scenario{
		title: "Three processes have a cache, and begin a call of 20 s for a new key each second. They go through a rollout, a scale-out to four, and a simulated " +
			"restart of the database of 3 s: no call is repeated. On Redis this needs an idle relay at the restart. " +
			"The figures are the repeated calls, the longest wait of an event for its call, and the answers " +
			"whose price was replaced more than 3 s before.",
		yaml:    "drain_timeout: 2m\nwatch: [prices]\nsubscriptions: {labels/shipping: {concurrency: 500, timeout: 2m}}",
		slow:    []string{"sql", "Kafka", "NATS", "RabbitMQ", "SQS", "SNS", pubSub},
		service: serveLabelsAndPrices,
		test: func(t *testing.T, w *world) {
			replaceable, changeServer := dialecttest.Replaceable(t, w.database)
			behind, database := dialecttest.Behind(t, replaceable)
			if w.broker == "sql" { // as in the guide, so the restart also hits the transport
				w.transport["database"] = "main"
				delete(w.file["databases"].(settings), "broker")
			}
			w.create()
			w.file["databases"].(settings)["main"] = settings{"url": behind.DSN, "max_open": 14}
			c := newCustomers(w)
			old := []*process{c.start("a"), c.start("b"), c.start("c")}
			end := c.run()
			await.Work(callTakes)

			for _, p := range old {
				c.start("new-" + p.name)
				stop(p)
			}
			c.start("fourth")
			await.Work(callTakes + 10*time.Second)
			c.writing.Lock()
			if w.broker == pubSub {
				// If a row's mark is lost, the relay sends it again. Without order, that copy does not wait for the running call.
				w.await("the relay has marked its rows", func() bool {
					return w.count(`SELECT count(*) FROM seambus_outbox WHERE published_at IS NULL`) == 0
				})
			}
			database.Cut()
			must(t, changeServer())
			await.Work(3 * time.Second)
			database.Restore()
			c.writing.Unlock()
			await.Work(callTakes)

			end()
			w.await("each event has an end", func() bool { return ends(w) >= len(c.seen.recorded) })
			wantLabels(w, len(c.seen.recorded))
			c.mu.Lock()
			defer c.mu.Unlock()
			w.figures = c.seen.String()
			if t.Log(w.figures); c.seen.repeated > 0 {
				t.Errorf("%d calls were repeated", c.seen.repeated)
			}
		},
	}.run(t)
}

// serveLabelsAndPrices answers with the number of the latest change of the price, from a cache.
func serveLabelsAndPrices(s *service) error {
	bus.Subscribe(s.Bus(), labels, "shipping", bus.Call(buyLabel, storeLabel))
	var (
		mu     sync.Mutex
		cached *int
	)
	forget := func(context.Context) {
		mu.Lock()
		defer mu.Unlock()
		cached = nil
	}
	bus.Watch(s.Bus(), prices, func(ctx context.Context, _ priceChanged) { forget(ctx) }, bus.OnMissed(forget))
	s.routes.HandleFunc("/price", func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if cached == nil {
			var number int
			if err := s.pool.QueryRow(r.Context(), `SELECT number FROM price`).Scan(&number); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			cached = &number
		}
		fmt.Fprint(w, *cached)
	})
	return nil
}

// customers order labels, change the price, and ask each process for it. They are also the carrier.
type customers struct {
	*world
	writing sync.Mutex // locked while the database is away
	asked   atomic.Pointer[[]*process]

	mu   sync.Mutex
	seen rolloutFigures
}

func newCustomers(w *world) *customers {
	w.exec(`CREATE TABLE labels (parcel text, label text); CREATE TABLE price AS SELECT -1 AS number`)
	c := &customers{world: w}
	c.asked.Store(new([]*process))
	carrier := httptest.NewServer(c)
	w.t.Cleanup(carrier.Close)
	w.env = append(w.env, carrierVariable+"="+carrier.URL)
	return c
}

func (c *customers) start(name string) *process {
	p := c.world.start(name)
	c.asked.Store(new(append(slices.Clone(*c.asked.Load()), p)))
	return p
}

func (c *customers) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	parcel := strings.TrimPrefix(r.URL.Path, "/")
	number, _ := strconv.Atoi(parcel)
	c.mu.Lock()
	c.seen.call(number)
	c.mu.Unlock()
	select {
	case <-time.After(callTakes):
		w.Header().Set("Label", "for "+parcel)
	case <-r.Context().Done():
	}
}

// run orders once a second, and asks four times a second, until end is called.
func (c *customers) run() (end func()) {
	unused := memory.New() // this outbox runs no relay
	box, err := outbox.New(c.db, unused)
	must(c.t, err)
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	every := func(d time.Duration, do func()) {
		running.Go(func() {
			for ; ctx.Err() == nil; await.Work(d) {
				do()
			}
		})
	}
	every(time.Second, func() { c.order(box) })
	every(time.Second/4, c.ask)
	end = func() {
		cancel()
		running.Wait()
		unused.Close()
	}
	c.t.Cleanup(end)
	return end
}

func (c *customers) order(box *outbox.Outbox) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	number := c.seen.order()
	c.mu.Unlock()
	ctx := context.WithoutCancel(c.t.Context())
	err := box.InTx(ctx, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, `UPDATE price SET number = $1`, number); err != nil {
			return err
		}
		for topic, e := range map[*event.Topic]event.Event{labels: labelAsked{strconv.Itoa(number)}, prices: priceChanged{Number: number * priceKeys}} {
			if err := box.Record(ctx, tx, topic, e); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		c.t.Error(err)
	}
}

// ask also asks a process that stops, as long as it answers.
func (c *customers) ask() {
	for _, p := range *c.asked.Load() {
		if p.hasEnded() {
			continue
		}
		began := time.Now()
		code, body := p.get("/price")
		number, err := strconv.Atoi(body)
		if code != http.StatusOK || err != nil {
			continue
		}
		c.mu.Lock()
		c.seen.answer(number, began)
		c.mu.Unlock()
	}
}
