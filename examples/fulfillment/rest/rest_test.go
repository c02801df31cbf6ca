package rest_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/rest"
	"github.com/seambus/seambus/examples/fulfillment/service"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const token = "a token for the tests"

// fixture is the API with the monolith and the service on the memory transport.
type fixture struct {
	t       *testing.T
	kit     *bustest.Kit
	handler http.Handler
}

func start(t *testing.T) *fixture {
	t.Helper()
	k := bustest.New(t)
	m, err := monolith.New(t.Context(), monolith.DB{DB: k.NewDB()}, k.Transport())
	if err != nil {
		t.Fatal(err)
	}
	s, err := service.New(t.Context(), service.DB{DB: k.NewDB()}, k.Transport(), nil)
	if err != nil {
		t.Fatal(err)
	}
	k.Run(s.Bus().Run)
	k.Run(m.Bus().Run)
	k.Run(m.Outbox().Run)
	synctest.Wait()
	mux := http.NewServeMux()
	rest.New(m, s, m.Outbox().Age, token).Register(mux)
	return &fixture{t, k, mux}
}

type answer struct {
	*http.Response
	body map[string]any
}

type change func(r *http.Request)

func header(name, value string) change {
	return func(r *http.Request) { r.Header.Set(name, value) }
}

// ask sends a valid request with the given changes.
func (f *fixture) ask(method, path, key, body string, changes ...change) answer {
	f.t.Helper()
	r := httptest.NewRequestWithContext(f.t.Context(), method, path, strings.NewReader(body))
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("Authorization", "Bearer "+token)
		r.Header.Set("Idempotency-Key", key)
	}
	for _, c := range changes {
		c(r)
	}
	w := httptest.NewRecorder()
	f.handler.ServeHTTP(w, r)
	a := answer{Response: w.Result()}
	text, err := io.ReadAll(a.Body)
	if err = errors.Join(err, json.Unmarshal(text, &a.body)); err != nil {
		f.t.Errorf("%s %s: %v in %q", method, path, err, text)
	}
	return a
}

func (f *fixture) want(a answer, status int, body string) {
	f.t.Helper()
	got, err := json.Marshal(a.body)
	if err != nil || a.StatusCode != status || body != "" && string(got) != body {
		f.t.Errorf("status %d, body %s, want %d, %s", a.StatusCode, got, status, body)
	}
}

func TestOrderIsPlacedMovedAndReadElsewhere(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		placed := f.ask("POST", "/orders", "k1", `{}`, header("traceparent", "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"))
		f.want(placed, 201, `{"orderId":1001,"status":"preparing","version":1}`)
		if placed.Header.Get("Location") != "/orders/1001" || placed.Header.Get("Trace-Id") != "0af7651916cd43dd8448eb211c80319c" {
			t.Errorf("headers %v", placed.Header)
		}
		f.want(f.ask("POST", "/orders/1001/status", "k2", `{"status":"ready"}`), 200, `{"orderId":1001,"status":"ready","version":2}`)
		f.kit.Settle()
		f.want(f.ask("GET", "/orders/1001", "", ""), 200,
			`{"behindSeconds":0,"orderId":1001,"reader":"fulfillment","status":"ready","version":2}`)
		f.kit.Recorded().Type("order.status_changed").Want(2)
		refused := f.ask("POST", "/orders/1001/status", "k3", `{"status":"preparing"}`)
		f.want(refused, 409, "")
		if allowed, ok := refused.body["allowed"].([]any); !ok || len(allowed) != 1 || allowed[0] != "picked_up" {
			t.Errorf("%v", refused.body)
		}
		f.kit.Settle()
		f.kit.Recorded().Type("order.status_changed").Want(2)
	})
}

// While an event is in transit, the reader reports how far it is behind. Then it catches up.
func TestReaderSaysHowFarBehindItIs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.kit.DelayDelivery(time.Second)
		f.want(f.ask("POST", "/orders", "k1", `{}`), 201, "")
		await.Virtual(100 * time.Millisecond)
		unknown := f.ask("GET", "/orders/1001", "", "")
		f.want(unknown, 404, "")
		if unknown.Header.Get("Retry-After") == "" || unknown.Header.Get("Seambus-Behind-Seconds") != "0.100" {
			t.Errorf("headers %v", unknown.Header)
		}
		f.kit.Settle()
		known := f.ask("GET", "/orders/1001", "", "")
		if f.want(known, 200, ""); known.Header.Get("Seambus-Behind-Seconds") != "0.000" {
			t.Errorf("headers %v", known.Header)
		}
	})
}

func TestRepeatedRequestReturnsTheFirstResultAndRecordsNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		var wg sync.WaitGroup
		var mu sync.Mutex
		replayed := 0
		for range 8 { // concurrent repeats
			wg.Go(func() {
				a := f.ask("POST", "/orders", "the key", `{}`)
				f.want(a, 201, `{"orderId":1001,"status":"preparing","version":1}`)
				mu.Lock()
				defer mu.Unlock()
				if a.Header.Get("Idempotent-Replayed") == "true" {
					replayed++
				}
			})
		}
		wg.Wait()
		f.ask("POST", "/orders/1001/status", "r", `{"status":"ready"}`)
		f.ask("POST", "/orders/1001/status", "p", `{"status":"picked_up"}`)
		f.want(f.ask("POST", "/orders/1001/status", "r", `{"status":"ready"}`), 200, `{"orderId":1001,"status":"ready","version":2}`)
		f.want(f.ask("POST", "/orders/1001/status", "r", `{"status":"delivered"}`), 422, "")
		f.kit.Settle()
		f.kit.Recorded().Type("order.status_changed").Want(3)
		if replayed != 7 {
			t.Errorf("%d of 8 were told to be repeats, want 7", replayed)
		}
	})
}

// failing is a database that does not answer.
type failing struct{}

var errDown = errors.New("connect to db.internal: refused")

func (failing) Place(context.Context, monolith.Request) (monolith.Result, error) {
	return monolith.Result{}, errDown
}

func (failing) Move(context.Context, monolith.Request, int64, string) (monolith.Result, error) {
	return monolith.Result{}, errDown
}

func (failing) Order(context.Context, int64) (service.Order, error) { return service.Order{}, errDown }

func newFailing(t *testing.T) *fixture {
	mux := http.NewServeMux()
	rest.New(failing{}, failing{}, func(context.Context) (time.Duration, error) { return 0, nil }, token).Register(mux)
	return &fixture{t: t, handler: mux}
}

func TestDatabaseErrorsAreNotShownToClients(t *testing.T) {
	t.Parallel()
	f := newFailing(t)
	a := f.ask("POST", "/orders", "k", `{}`)
	f.want(a, 503, "")
	for _, v := range a.body {
		if text, ok := v.(string); ok && strings.Contains(text, "db.internal") {
			t.Errorf("%v", a.body)
		}
	}
}
