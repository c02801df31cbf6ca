package seambus_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

var mails = event.NewTopic("mails", placed{})

func openFile(t *testing.T, file string, log io.Writer) *seambus.App {
	t.Helper()
	app, err := seambus.Open(t.Context(), file, config.WithDrivers(memory.Driver, sqllog.Driver), config.WithEnvironment(nil), logTo(log))
	must(t, err)
	t.Cleanup(func() { app.Close() })
	return app
}

func TestPublishDuringAStopFailsOnlyIfTheEventWouldBeLost(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		transports string
		want       error
	}{
		"memory":            {"transport: memory", transport.ErrShutdown},
		"route to memory":   {"transport: sql://main\ntransports: {local: memory}\ntopics: {orders: {transport: local}}", transport.ErrShutdown},
		"route past memory": {"transport: memory\ntransports: {log: 'sql://main'}\ntopics: {orders: {transport: log}}", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := writeFile(t, "version: 1\ninbox: none\n"+sqliteIn(t)+c.transports)
			synctest.Test(t, func(t *testing.T) {
				app := openFile(t, file, io.Discard)
				bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error { return nil })
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				must(t, app.RunWith(ctx, func(context.Context) error {
					<-app.Bus().Ready()
					stop()
					for _, when := range []string{"as the stop begins", "after the handlers have stopped"} {
						if err := app.Bus().Publish(t.Context(), orders, placed{"7"}); !errors.Is(err, c.want) {
							t.Errorf("%s: Publish returned %v, want %v", when, err, c.want)
						}
						synctest.Wait()
					}
					return nil
				}))
			})
		})
	}
}

// The handler of the first event publishes during the stop. The second event is recorded then.
func TestEventsOfAnOutboxSurviveAStopOnMemory(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "version: 1\ninbox: none\ntransport: memory\noutboxes: {default: {}}\ndefaults: {retry: {max_attempts: 1}}\n"+sqliteIn(t))
	synctest.Test(t, func(t *testing.T) {
		mailed := make(chan string, 2)
		start := func(beforePublish func()) *seambus.App {
			app := openFile(t, file, io.Discard)
			bus.Handle(app.Bus(), orders, "billing", func(ctx context.Context, e placed) error {
				beforePublish()
				return app.Bus().Publish(ctx, mails, e)
			})
			bus.Handle(app.Bus(), mails, "mailer", func(_ context.Context, e placed) error { mailed <- e.Order; return nil })
			return app
		}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		first := start(stop)
		must(t, record(ctx, first, "1"))
		must(t, first.RunWith(ctx, func(ctx context.Context) error {
			<-ctx.Done()
			return record(t.Context(), first, "2")
		}))
		must(t, start(func() {}).RunWith(t.Context(), func(context.Context) error {
			if both := await.Receive(t, "a mail is sent", mailed) + await.Receive(t, "another mail is sent", mailed); both != "12" && both != "21" {
				t.Errorf("mails were sent for the orders %s", both)
			}
			return nil
		}))
	})
}

func TestStopReportsTheEventsThatItLeavesInMemory(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "version: 1\ninbox: none\ntransport: memory\n")
	synctest.Test(t, func(t *testing.T) {
		log := new(await.Buffer)
		app := openFile(t, file, log)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error { stop(); return nil })
		must(t, app.Bus().Publish(ctx, orders, placed{"7"}, placed{"7"}, placed{"7"}))
		must(t, app.Stack.Run(ctx))
		if !strings.Contains(log.String(), `in an outbox" topic=orders group=billing events=2`) {
			t.Errorf("the log does not count two events:\n%s", log)
		}
	})
}

// The handler does not return when it is cancelled. The guide's 45 seconds for Kubernetes rely on these times.
func TestStopCancelsHandlersAfter35SecondsAndEndsAfter40(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "version: 1\ninbox: none\ntransport: memory\n")
	synctest.Test(t, func(t *testing.T) {
		app, cancelled := openFile(t, file, io.Discard), make(chan time.Duration)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		began := time.Now()
		bus.Handle(app.Bus(), orders, "billing", func(ctx context.Context, _ placed) error {
			stop()
			<-ctx.Done()
			cancelled <- time.Since(began)
			return ctx.Err()
		}, bus.WithTimeout(time.Hour))
		var served time.Duration
		err := app.RunWith(ctx, func(serving context.Context) error {
			<-app.Bus().Ready()
			app.Probes().ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/readyz", nil))
			err := app.Bus().Publish(t.Context(), orders, placed{"7"})
			<-serving.Done()
			served = time.Since(began)
			return err
		})
		got := fmt.Sprintf("requests until %v, the handler until %v, the end after %v", served, <-cancelled, time.Since(began))
		if want := "requests until 5s, the handler until 35s, the end after 40s"; got != want || !errors.Is(err, bus.ErrDrain) {
			t.Errorf("%s with %v, want %s with ErrDrain", got, err, want)
		}
	})
}

// The process is the only one, so it must also copy the events itself.
func TestWatchersGetEventsUntilTheLastRequestHasEnded(t *testing.T) {
	t.Parallel()
	for _, transport := range []string{"memory", "sql://main"} {
		for _, cause := range []string{"context", "Shutdown of the bus"} {
			t.Run(transport+" "+cause, func(t *testing.T) {
				t.Parallel()
				file := writeFile(t, "version: 1\nservice: shop\ninbox: {}\ntransport: "+transport+"\n"+sqliteIn(t))
				synctest.Test(t, func(t *testing.T) {
					app, watched := openFile(t, file, io.Discard), make(chan context.Context, 1)
					bus.Watch(app.Bus(), orders, func(ctx context.Context, _ placed) { watched <- ctx })
					bus.Handle(app.Bus(), mails, "mailer", func(context.Context, placed) error { return nil })
					ctx, stop := context.WithCancel(t.Context())
					defer stop()
					var watching func() error
					must(t, app.RunWith(ctx, func(context.Context) error {
						<-app.Bus().Ready()
						if cause == "context" {
							stop()
						} else {
							must(t, app.Bus().Shutdown(ctx))
						}
						<-app.Stopping()
						await.Virtual(time.Minute) // after the deadline of the handlers
						must(t, app.Bus().Publish(t.Context(), orders, placed{"7"}))
						await.Virtual(5 * time.Second)
						if len(watched) == 0 {
							return errors.New("the watcher has not got the event")
						}
						watching = (<-watched).Err
						return watching()
					}))
					if watching() == nil {
						t.Error("the watchers outlive the app")
					}
				})
			})
		}
	}
}
