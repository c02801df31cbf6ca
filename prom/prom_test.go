package prom_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"go.opentelemetry.io/otel"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/prom"
	"github.com/seambus/seambus/transport/memory"
)

type placed struct{ Order string }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Order }

// inOwnProcess reports whether the test must continue. Otherwise it has run in a new process,
// because the global provider can be set for the first time only once.
func inOwnProcess(t *testing.T) bool {
	t.Helper()
	const variable = "TEST_OWN_PROCESS"
	if os.Getenv(variable) != "" {
		return true
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return false
}

func scrape(h http.Handler) (status int, body string) {
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return answer.Code, answer.Body.String()
}

func TestHandlerShowsTheMetricsOfAnAppThatWasOpenedBefore(t *testing.T) {
	t.Parallel()
	if !inOwnProcess(t) {
		return
	}
	file := filepath.Join(t.TempDir(), "seambus.yaml")
	if err := os.WriteFile(file, []byte("version: 1\ninbox: none\ntransport: memory\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	app, err := seambus.Open(t.Context(), file, config.WithDrivers(memory.Driver), config.WithLogger(slog.New(slog.DiscardHandler)))
	if err != nil {
		t.Fatal(err)
	}
	orders := event.NewTopic("orders", placed{})
	bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error { return nil })
	prom.Handler()
	handler := prom.Handler() // a second call must not register the metrics twice
	err = app.RunWith(t.Context(), func(ctx context.Context) error {
		await.Receive(t, "the bus runs", app.Bus().Ready())
		if err := app.Bus().Publish(ctx, orders, placed{"7"}); err != nil {
			return err
		}
		await.That(t, "the delivery is counted", func() bool {
			_, body := scrape(handler)
			return regexp.MustCompile(`seambus_bus_events_total\{.*group="billing".*\} 1\n`).MatchString(body) && strings.Contains(body, "go_goroutines")
		})
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}

func TestHandlerDoesNotReplaceTheProviderOfTheProgram(t *testing.T) {
	t.Parallel()
	if !inOwnProcess(t) {
		return
	}
	own := sdkmetric.NewMeterProvider()
	otel.SetMeterProvider(own)
	status, body := scrape(prom.Handler())
	if status != http.StatusInternalServerError || !strings.Contains(body, "add a Prometheus exporter") || otel.GetMeterProvider() != own {
		t.Errorf("status %d, %s", status, body)
	}
}
