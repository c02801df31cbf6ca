package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"

	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/examples/internal/web"
	"github.com/seambus/seambus/internal/testkit/await"
)

func TestErrorsOfTheCommandLineSayWhatToDo(t *testing.T) {
	t.Parallel()
	taken, err := web.Listen(t.Context(), ":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = taken.Close() })
	for name, tc := range map[string]struct {
		args string
		says string
	}{
		"a port in use":    {"--listen " + taken.Addr().String(), "port 0 for a free port: listen tcp"},
		"no port":          {"--listen localhost", "want HOST:PORT"},
		"an argument":      {"now", "want only flags"},
		"a negative pace":  {"--pace -1s", "want 0 or more"},
		"no Redis URL":     {"--cache localhost:6379", "want redis://"},
		"an unknown flag":  {"--port 80", "flag provided but not defined"},
		"a missing token":  {"--token-file /nowhere --listen :0", "/nowhere"},
		"nowhere to write": {"--keep /dev/null/nowhere --listen :0", "/dev/null"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // if the program accepts the flags by mistake, it must end too
			defer cancel()
			var stderr bytes.Buffer
			if status := run(ctx, strings.Fields(tc.args), &stderr, quiet()); status == exitDone || !strings.Contains(stderr.String(), tc.says) {
				t.Errorf("status %d, %q; want %q", status, stderr.String(), tc.says)
			}
		})
	}
}

func TestListensOnLoopbackAndChangesNothingWithoutTheToken(t *testing.T) {
	t.Parallel()
	p := start(t, options{listen: ":0"})
	if !web.Loopback(p.Addr()) {
		t.Errorf("it listens on %v", p.Addr())
	}
	o := p.place()
	for _, path := range []string{"/orders", "/orders/1001/status", "/", "/events", "/api/board"} {
		if status, body, _ := p.ask(http.MethodPost, path); status != http.StatusUnauthorized && status != http.StatusMethodNotAllowed {
			t.Errorf("POST %s: status %d, %s", path, status, body)
		}
	}
	await.That(t, "the board has the order", func() bool {
		status, _, _ := p.get("/api/orders/1001")
		return status == http.StatusOK
	})
	status, body, h := p.get("/")
	if status != http.StatusOK || !strings.Contains(h.Get("Content-Security-Policy"), "default-src 'none'") || strings.Contains(body, "://") {
		t.Errorf("status %d, headers %v: the page must have a policy and nothing from elsewhere", status, h)
	}
	for path, want := range map[string]int{"/api/orders/7": 404, "/api/orders/x": 400, "/api/orders?number=": 400, "/api/orders?number=7": 200, "/nothing": 404} {
		if status, body, _ := p.get(path); status != want {
			t.Errorf("%s: status %d, want %d: %s", path, status, want, body)
		}
	}
	if got, err := p.board.Order(t.Context(), o.ID); err != nil || got.Status != contract.Preparing {
		t.Errorf("%+v, %v", got, err)
	}
}

// Without its cache the page still works, and /readyz reports the problem.
func TestReadyzListsProblemsAndWhetherTheyBlockRequests(t *testing.T) {
	t.Parallel()
	redis := miniredis.RunT(t)
	p := start(t, options{listen: ":0", cache: "redis://" + redis.Addr()})
	ready := func(want int, says string) func() bool {
		return func() bool {
			status, body, _ := p.get("/readyz")
			var said struct{ Status string }
			return status == want && json.Unmarshal([]byte(body), &said) == nil && said.Status == says
		}
	}
	await.That(t, "no problems", ready(http.StatusOK, "ok"))
	redis.Close()
	p.place()
	await.That(t, "it works without the cache", ready(http.StatusOK, "degraded"))
	if _, body, _ := p.get("/readyz"); !strings.Contains(body, "readers use SQL") {
		t.Error(body)
	}
	if err := p.board.Bus().Shutdown(context.WithoutCancel(t.Context())); err != nil {
		t.Error(err)
	}
	await.That(t, "it cannot do without the bus", ready(http.StatusServiceUnavailable, "failing"))
	if status, _, _ := p.get("/healthz"); status != http.StatusOK {
		t.Errorf("/healthz: status %d", status)
	}
}
