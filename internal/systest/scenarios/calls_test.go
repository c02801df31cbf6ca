package scenarios_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

type labelAsked struct{ Parcel string }

func (labelAsked) EventType() string      { return "label.asked" }
func (e labelAsked) PartitionKey() string { return e.Parcel }

var labels = event.NewTopic("labels", labelAsked{})

func TestCallsHoldNoConnection(t *testing.T) {
	const (
		atOnce       = 500
		drainTimeout = 2 * time.Second
	)
	scenario{
		title: "500 first steps of `bus.Call` run at once with 20 connections, and requests still get connections. The database is cut while they return: each event has one call and one effect. A stop cancels a call at its deadline, and costs no attempt.",
		yaml: fmt.Sprintf(`
drain_timeout: %v
subscriptions: {labels/shipping: {concurrency: %d, timeout: 1h, durable_attempts: true, retry: {max_attempts: 1}}}`, drainTimeout, atOnce),
		needs: "more than 16 calls at once",
		service: func(s *service) error {
			bus.Subscribe(s.Bus(), labels, "shipping", bus.Call(buyLabel, storeLabel))
			s.routes.HandleFunc("/connections", func(w http.ResponseWriter, r *http.Request) {
				for range 10 {
					conn, err := s.pool.Acquire(r.Context())
					if err != nil {
						http.Error(w, err.Error(), http.StatusInternalServerError)
						return
					}
					defer conn.Release()
				}
			})
			return nil
		},
		test: func(t *testing.T, w *world) {
			if w.scheme == "sqs" { // SQS may give messages to a receive call that the stop has cancelled
				w.transport["long_poll"] = "1s"
			}
			w.create()
			c := newCarrier(w)
			main := w.file["databases"].(settings)["main"].(settings)
			behind, database := dialecttest.Behind(t, w.database)
			main["url"], main["max_open"] = behind.DSN, 20
			a := w.start("a")

			var events []event.Event
			for n := range atOnce {
				events = append(events, labelAsked{fmt.Sprint(n)})
			}
			w.record(labels, events...)
			w.await("all calls run at once", func() bool { return c.open() == atOnce })
			if code, body := a.get("/connections"); code != http.StatusOK {
				t.Fatalf("a request for ten connections: %d %s", code, body)
			}
			w.await("no connection is in a transaction", func() bool { // the relay has short ones
				const connections = `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND pid <> pg_backend_pid()`
				return w.count(connections, behind.Schema()) >= 10 && w.count(connections+` AND xact_start IS NOT NULL`, behind.Schema()) == 0
			})

			database.Cut()
			c.answer()
			w.await("the calls have returned, and the process misses its database", func() bool {
				return c.open() == 0 && strings.Contains(a.logs(), "database unavailable")
			})
			database.Restore()
			w.await("each event has an end, or a call is repeated", func() bool { return ends(w) >= atOnce || c.open() > 0 })
			calledOnce := func() {
				for n := range atOnce {
					if calls := c.calls(fmt.Sprint(n)); calls != 1 {
						t.Fatalf("parcel %d has %d calls, want 1", n, calls)
					}
				}
			}
			calledOnce()

			w.record(labels, labelAsked{"last"})
			w.await("the last call runs", func() bool { return c.calls("last") == 1 })
			signalled := time.Now()
			must(t, a.cmd.Process.Signal(syscall.SIGTERM))
			await.That(t, "the stop cancels the call", func() bool { return c.open() == 0 })
			await.NotEarly(t, "the end of the call", signalled, time.Now(), drainTimeout)
			a.wait()
			b := w.start("b")
			w.await("the only attempt is left", func() bool { return c.calls("last") == 2 || ends(w) > atOnce })
			c.answer()
			w.await("the last event has an end", func() bool { return ends(w) > atOnce })

			b.kill() // so that the counts are final
			wantLabels(w, atOnce+1)
			calledOnce()
		},
	}.run(t)
}

const carrierVariable = "TEST_CARRIER"

// buyLabel is a first step. It waits until the test lets the carrier answer.
func buyLabel(ctx context.Context, e labelAsked) (string, error) {
	return buyLabelAt(ctx, os.Getenv(carrierVariable), e)
}

func buyLabelAt(ctx context.Context, address string, e labelAsked) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address+"/"+e.Parcel, http.NoBody)
	if err != nil {
		return "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	return response.Header.Get("Label"), nil
}

func storeLabel(ctx context.Context, e labelAsked, label string) error {
	tx, err := pgxinbox.Tx(ctx)
	if err == nil {
		_, err = tx.Exec(ctx, `INSERT INTO labels VALUES ($1, $2)`, e.Parcel, label)
	}
	return err
}

// ends counts labels and dead letters.
func ends(w *world) int {
	w.t.Helper()
	return w.count(`SELECT (SELECT count(*) FROM labels) + (SELECT count(*) FROM seambus_parked WHERE state = 'dead')`)
}

// wantLabels fails the test unless so many parcels have their own label, each once.
func wantLabels(w *world, want int) {
	w.t.Helper()
	all, right := w.count(`SELECT count(*) FROM labels`), w.count(`SELECT count(DISTINCT parcel) FROM labels WHERE label = 'for ' || parcel`)
	if all != want || right != want {
		w.t.Errorf("%d labels are stored, and %d parcels have the right one; want %d", all, right, want)
	}
}

// carrier is the other system. It runs in the test's process.
type carrier struct {
	mu       sync.Mutex
	begun    map[string]int // calls by parcel
	waiting  int
	answered chan struct{}
}

// newCarrier also creates the table of the labels. Call it before a process starts.
func newCarrier(w *world) *carrier {
	w.t.Helper()
	w.exec(`CREATE TABLE labels (parcel text, label text)`)
	c := &carrier{begun: map[string]int{}, answered: make(chan struct{})}
	server := httptest.NewServer(c)
	w.t.Cleanup(server.Close)
	w.env = append(w.env, carrierVariable+"="+server.URL)
	return c
}

func (c *carrier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	parcel := strings.TrimPrefix(r.URL.Path, "/")
	c.mu.Lock()
	c.begun[parcel]++
	c.waiting++
	answered := c.answered
	c.mu.Unlock()
	select {
	case <-answered:
		w.Header().Set("Label", "for "+parcel)
	case <-r.Context().Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting--
}

// answer ends the calls that are open now.
func (c *carrier) answer() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.answered)
	c.answered = make(chan struct{})
}

func (c *carrier) open() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.waiting
}

func (c *carrier) calls(parcel string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.begun[parcel]
}
