package seambus_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// wayVariable turns the test program into a service. Its lines are the way to run it, and its file.
const wayVariable = "TEST_WAY"

// runOneHandler runs a service whose handler works until standard input ends.
func runOneHandler(way, file string) error {
	ctx := context.Background()
	if way == "NotifyContext" {
		var release func()
		ctx, release = signal.NotifyContext(ctx, syscall.SIGTERM)
		defer release()
	}
	if way == "OwnOrder" {
		return runWithOwnOrder(file)
	}
	app, err := seambus.Open(ctx, file, config.WithDrivers(memory.Driver))
	if err != nil {
		return err
	}
	bus.Handle(app.Bus(), orders, "billing", func(ctx context.Context, _ placed) error {
		log.Print("handler runs")
		_, _ = io.Copy(io.Discard, os.Stdin)
		log.Print("handler ends: ", ctx.Err())
		return nil
	})
	go func() {
		<-app.Bus().Ready()
		if err := app.Bus().Publish(ctx, orders, placed{Order: "1"}); err != nil {
			log.Print(err)
		}
	}()
	switch way {
	case "Run":
		return app.Run(ctx)
	case "RunWith":
		return app.RunWith(ctx, func(ctx context.Context) error { <-ctx.Done(); return nil })
	default:
		return app.Serve(ctx, "127.0.0.1:0", nil)
	}
}

// runWithOwnOrder has a last request that records an event when standard input ends. Only then does the
// context of Run end.
func runWithOwnOrder(file string) error {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	app, err := seambus.Open(ctx, file, config.WithDrivers(memory.Driver))
	if err != nil {
		return err
	}
	go func() {
		defer stop()
		<-app.Bus().Ready()
		log.Print("request runs")
		_, _ = io.Copy(io.Discard, os.Stdin)
		log.Print("request ends: ", record(ctx, app, "7"))
	}()
	err = app.Run(ctx)
	log.Print("Run has returned")
	<-ctx.Done()
	for app.DB("main").Ping() == nil { // if Run has returned first, the database closes in the background
		runtime.Gosched()
	}
	log.Print("afterwards: ", app.DB("main").Ping())
	return err
}

func TestSignalLeavesTheDatabaseOpenForTheRequestsOfTheCaller(t *testing.T) {
	t.Parallel()
	service, output := exec.CommandContext(t.Context(), os.Args[0]), new(await.Buffer)
	file := writeFile(t, "version: 1\ninbox: none\ntransport: memory\noutboxes: {default: {}}\ndrain_timeout: 10m\n"+sqliteIn(t))
	service.Env = append(os.Environ(), wayVariable+"=OwnOrder\n"+file)
	service.Stderr = output
	input, err := service.StdinPipe()
	must(t, err)
	must(t, service.Start())
	logged := func(line string) bool { return strings.Contains(output.String(), line) }
	await.That(t, "the request runs", func() bool { return logged("request runs") })
	must(t, service.Process.Signal(syscall.SIGTERM))
	await.That(t, "Run waits or returns", func() bool { return logged("waiting for Run's context") || logged("Run has returned") })
	_ = input.Close() // the process may have ended
	if err := service.Wait(); err != nil || !logged("request ends: <nil>") || !logged("afterwards: sql: database is closed") {
		t.Errorf("the service ended with %v:\n%s", err, output)
	}
}

// The test starts a process, because only the first use of signals in a process can crash it.
func TestAppRunsInABubbleOfANewProcess(t *testing.T) {
	t.Parallel()
	test := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestDrainTimeoutOfTheProgramAppliesToHandlers$", "-test.v")
	output := new(await.Buffer)
	test.Stdout, test.Stderr = output, output
	must(t, test.Start())
	ended := make(chan error, 1)
	go func() { ended <- test.Wait() }()
	// A process that crashes in two goroutines at once may never end.
	crash := regexp.MustCompile(`panic:|fatal error:`)
	await.Until(func() bool { return len(ended) > 0 || crash.MatchString(output.String()) })
	if len(ended) == 0 {
		_ = test.Process.Kill() // it may have ended meanwhile
	}
	if err := <-ended; err != nil || !strings.Contains(output.String(), "--- PASS") {
		t.Errorf("%v:\n%.1000s", err, output)
	}
}

func TestFirstSignalLetsTheHandlerFinishAndTheSecondEndsTheProcess(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"Run", "RunWith", "Serve", "NotifyContext"} {
		for signals, want := range map[int]int{1: 0, 2: 128 + int(syscall.SIGTERM)} {
			t.Run(fmt.Sprint(way, " with ", signals), func(t *testing.T) {
				t.Parallel()
				service, output := exec.CommandContext(t.Context(), os.Args[0]), new(await.Buffer)
				service.Env = append(os.Environ(), wayVariable+"="+way+"\n"+writeFile(t, "version: 1\ninbox: none\ntransport: memory\ndrain_timeout: 1m\n"))
				service.Stderr = output
				input, err := service.StdinPipe()
				must(t, err)
				must(t, service.Start())
				await.That(t, "the handler runs", func() bool { return strings.Contains(output.String(), "handler runs") })
				must(t, service.Process.Signal(syscall.SIGTERM))
				await.That(t, "the stop begins", func() bool { return strings.Contains(output.String(), "service is stopping") })
				if signals == 2 {
					await.That(t, "a later signal counts as the second", func() bool {
						_ = service.Process.Signal(syscall.SIGTERM) // the process may have ended
						return strings.Contains(output.String(), "second signal")
					})
				} else {
					must(t, input.Close())
				}
				_ = service.Wait()
				finished := strings.Contains(output.String(), "handler ends: <nil>")
				if code := service.ProcessState.ExitCode(); code != want || finished != (signals == 1) {
					t.Errorf("exit code %d, want %d:\n%s", code, want, output)
				}
			})
		}
	}
}

func TestOwnServerHasProbesAndPublishesAfterTheHandlersHaveStopped(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "version: 1\ninbox: none\ntransport: sql://main\n"+sqliteIn(t))
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		app, err := seambus.Open(ctx, file, config.WithDrivers(sqllog.Driver))
		must(t, err)
		bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error {
			t.Error("a handler has begun after the stop")
			return nil
		})
		probe := func(path string) int {
			answer := httptest.NewRecorder()
			app.Probes().ServeHTTP(answer, httptest.NewRequest(http.MethodGet, path, nil))
			return answer.Code
		}
		must(t, app.RunWith(ctx, func(ctx context.Context) error {
			<-app.Bus().Ready()
			before := probe("/readyz")
			stop()
			synctest.Wait()
			if ready, live := probe("/readyz"), probe("/healthz"); before != 200 || ready != 503 || live != 200 {
				t.Errorf("/readyz gave %d, then %d; /healthz %d", before, ready, live)
			}
			err := app.Bus().Publish(ctx, orders, placed{Order: "1"}) // as a late request does
			<-app.Stopping()
			return err
		}))
	})
}

func TestDrainTimeoutOfTheProgramAppliesToHandlers(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "version: 1\ninbox: none\ntransport: memory\n")
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		app, err := seambus.Open(ctx, file, config.WithDrivers(memory.Driver), config.WithBusOptions(bus.WithDrainTimeout(2*time.Minute)))
		must(t, err)
		bus.Handle(app.Bus(), orders, "billing", func(context.Context, placed) error {
			stop()
			await.Work(time.Minute)
			return nil
		}, bus.WithTimeout(time.Hour))
		must(t, app.RunWith(ctx, func(ctx context.Context) error {
			<-app.Bus().Ready()
			err := app.Bus().Publish(ctx, orders, placed{Order: "1"})
			<-ctx.Done()
			await.Work(2 * time.Minute)
			return err
		}))
	})
}
