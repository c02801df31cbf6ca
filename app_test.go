package seambus_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/transport/memory"
)

type placed struct{ Order string }

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Order }

var orders = event.NewTopic("orders", placed{})

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "seambus.yaml")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

// sqliteIn returns the line of a file that names a new database.
func sqliteIn(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("databases: {main: {url: %q}}\n", "sqlite://"+filepath.Join(t.TempDir(), "shop.db"))
}

// open opens an app on SQLite and memory. more is added to its file.
func open(t *testing.T, more string, opts ...config.Option) *seambus.App {
	t.Helper()
	file := writeFile(t, fmt.Sprintf("version: 1\ntransport: memory\ndatabases: {main: {url: %q}}\noutboxes: {default: {}}\ninbox: {}\n%s",
		"sqlite://"+filepath.Join(t.TempDir(), "shop.db"), more))
	app, err := seambus.Open(t.Context(), file, append(opts, config.WithDrivers(memory.Driver), config.WithEnvironment(nil))...)
	must(t, err)
	t.Cleanup(func() { app.Close() })
	return app
}

func record(ctx context.Context, app *seambus.App, order string) error {
	box := app.Outbox("default")
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, placed{order}) })
}

func logTo(w io.Writer) config.Option {
	return config.WithLogger(slog.New(slog.NewTextHandler(w, nil)))
}

// addressIn waits until the log says where the server listens.
func addressIn(t *testing.T, log *await.Buffer) string {
	t.Helper()
	var found []string
	await.That(t, "the server listens", func() bool {
		found = regexp.MustCompile(`serving HTTP"? address=(\S+)\n`).FindStringSubmatch(log.String())
		return found != nil
	})
	return found[1]
}

func get(address, path string) (status int, body string, err error) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get("http://" + address + path)
	if err != nil {
		return 0, "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return answer.StatusCode, string(text), err
}

// The test is not parallel, because it sets the global logger and providers.
func TestAppUsesTheGlobalLoggerAndProviders(t *testing.T) {
	log, spans, metrics := new(await.Buffer), tracetest.NewSpanRecorder(), sdkmetric.NewManualReader()
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	defer otel.SetTracerProvider(otel.GetTracerProvider())
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans)))
	defer otel.SetMeterProvider(otel.GetMeterProvider())
	otel.SetMeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(metrics)))
	carry := func(opts ...config.Option) (spanNames, metricNames string) {
		app, handled := open(t, "", opts...), make(chan struct{})
		bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error { close(handled); return nil })
		must(t, app.RunWith(t.Context(), func(ctx context.Context) error {
			err := record(ctx, app, "7")
			await.Receive(t, "the event is handled", handled)
			return err
		}))
		var all metricdata.ResourceMetrics
		must(t, metrics.Collect(t.Context(), &all))
		for _, scope := range all.ScopeMetrics {
			for _, m := range scope.Metrics {
				metricNames += m.Name + "\n"
			}
		}
		for _, s := range spans.Ended() {
			spanNames += s.Name() + "\n"
		}
		return spanNames, metricNames
	}

	if spans, metrics := carry(logTo(io.Discard), config.WithTelemetry(nil, nil)); spans+metrics+log.String() != "" {
		t.Errorf("the options did not replace the globals:\n%s%s%s", spans, metrics, log)
	}
	spanNames, metricNames := carry()
	for _, want := range []string{"create orders", "process orders", "seambus_outbox_recorded_total", "seambus_bus_events_total"} {
		if !strings.Contains(spanNames+metricNames, want) {
			t.Errorf("no span or metric has %q in its name:\n%s%s", want, spanNames, metricNames)
		}
	}
	if log.String() == "" {
		t.Error("nothing was logged to slog.Default")
	}
}

func TestProbesShowNoErrorTextsAndOtherPathsReachTheHandler(t *testing.T) {
	t.Parallel()
	log, db := new(await.Buffer), dialecttest.SQLite(t).Open(t)
	app := open(t, "drain_timeout: 1ms", logTo(log), config.WithDatabase("main", db))
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- app.Serve(ctx, "127.0.0.1:0", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, r.URL.Path) }))
	}()
	defer func() { stop(); <-ended }()
	address := addressIn(t, log)
	answers := func(path string, status int, body string) {
		t.Helper()
		await.Success(t, path+" gives the right answer", func() error {
			if got, text, err := get(address, path); got != status || strings.TrimSpace(text) != body {
				return fmt.Errorf("%d %s %v", got, text, err)
			}
			return nil
		})
	}
	answers("/orders", http.StatusOK, "/orders")
	answers("/healthz", http.StatusOK, `{"status":"ok"}`)
	answers("/readyz", http.StatusOK, `{"status":"ok"}`)

	must(t, db.Close())
	for range 3 {
		answers("/readyz", http.StatusServiceUnavailable, `{"status":"failing","problems":[{"part":"outbox default","blocks":true}]}`)
	}
	if !regexp.MustCompile(`health check found a problem" part="outbox default"`).MatchString(log.String()) {
		t.Errorf("the log lacks the problem:\n%s", log)
	}
}

func TestServeClosesTheAppIfItCannotStart(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()
	for _, c := range []struct{ address, more, want string }{
		{"", "", `address is "", want host:port or :port`},
		{"8080", "", `address is "8080", want host:port or :port`},
		{taken.Addr().String(), "", "address already in use"},
		{"127.0.0.1:0", "subscriptions: {orders/biling: {timeout: 1s}}", "is not handled by this program"},
	} {
		app := open(t, c.more, logTo(io.Discard))
		if err := app.Serve(t.Context(), c.address, nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Serve on %q returned %v, want %q", c.address, err, c.want)
		}
		if app.DB("main").Ping() == nil {
			t.Errorf("after Serve on %q the database is open", c.address)
		}
	}
}

func TestRequestsCanStillRecordAfterTheBusHasFailed(t *testing.T) {
	t.Parallel()
	app := open(t, "", logTo(io.Discard))
	bus.Handle(app.Bus(), orders, "Not A Name", func(context.Context, placed) error { return nil })
	var recorded error
	err := app.RunWith(t.Context(), func(ctx context.Context) error {
		await.Receive(t, "the failure of the bus stops the server", ctx.Done())
		recorded = record(t.Context(), app, "7")
		return nil
	})
	if !errors.Is(err, bus.ErrConfig) || recorded != nil {
		t.Errorf("RunWith returned %v, and the last request %v", err, recorded)
	}
}

func TestHandlersOfAStackWorkUntilTheLastRequestHasEnded(t *testing.T) {
	t.Parallel()
	app, handled := open(t, "", logTo(io.Discard)), make(chan struct{})
	bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error { close(handled); return nil })
	ctx, stop := context.WithCancel(t.Context())
	stop()
	must(t, app.Stack.RunWith(ctx, func(context.Context) error {
		err := record(t.Context(), app, "7")
		await.Receive(t, "the event of the last request is handled", handled)
		return err
	}))
	if app.DB("main").Ping() == nil {
		t.Error("the database is open")
	}
}

// Only this probe ends a process whose server never returns.
func TestLivenessProbeFailsWhenAStopHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		app := open(t, "", logTo(io.Discard))
		ctx, stop := context.WithCancel(t.Context())
		hang, ended := make(chan struct{}), make(chan error)
		go func() { ended <- app.RunWith(ctx, func(context.Context) error { <-hang; return nil }) }()
		wantStatus := func(when string, want int) {
			answer := httptest.NewRecorder()
			app.Probes().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/healthz", nil))
			if answer.Code != want {
				t.Errorf("%s: /healthz answers %d, want %d", when, answer.Code, want)
			}
		}
		await.Virtual(time.Second)
		stop()
		await.Virtual(30 * time.Second)
		wantStatus("at the end of drain_timeout", http.StatusOK)
		await.Virtual(30 * time.Second)
		wantStatus("30 seconds later", http.StatusServiceUnavailable)
		close(hang)
		<-ended
	})
}

func TestByDefault64HandlersRunAtOnceFor30Seconds(t *testing.T) {
	t.Parallel()
	type handler = func(context.Context, placed) error
	for name, option := range map[string]func(handler) bus.SubscribeOption{
		"Handle": func(h handler) bus.SubscribeOption { return bus.On(h) },
		"Call": func(h handler) bus.SubscribeOption {
			return bus.Call(func(ctx context.Context, e placed) (struct{}, error) { return struct{}{}, h(ctx, e) }, nil)
		},
	} {
		file := writeFile(t, "version: 1\ninbox: none\ntransport: memory\n")
		synctest.Test(t, func(t *testing.T) {
			app, took := openFile(t, file, io.Discard), make(chan time.Duration, 100)
			var begun atomic.Int32
			bus.Subscribe(app.Bus(), orders, "billing", option(func(ctx context.Context, _ placed) error {
				begun.Add(1)
				began := time.Now()
				<-ctx.Done()
				took <- time.Since(began)
				return nil
			}))
			must(t, app.RunWith(t.Context(), func(ctx context.Context) (err error) {
				<-app.Bus().Ready()
				for order := range cap(took) {
					err = errors.Join(err, app.Bus().Publish(ctx, orders, placed{fmt.Sprint(order)}))
				}
				await.Virtual(time.Second)
				if atOnce, first := begun.Load(), <-took; atOnce != 64 || first != 30*time.Second {
					t.Errorf("%s: %d calls run at once, for %v", name, atOnce, first)
				}
				await.Virtual(time.Minute)
				return err
			}))
		})
	}
}
