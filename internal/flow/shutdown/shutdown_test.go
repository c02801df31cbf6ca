package shutdown_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/flow/shutdown"
	"github.com/seambus/seambus/internal/testkit/await"
)

const (
	drainTimeout = 30 * time.Second
	handlerTime  = time.Second
)

// service has a bus whose last handler needs handlerTime.
type service struct {
	*shutdown.Owner

	signal  func()
	stopBus context.CancelCauseFunc
	drained chan struct{}
	closes  atomic.Int32
	ended   chan error

	noCopiers, noWatchers, unpublished atomic.Bool
}

var (
	errBus         = errors.New("bus has failed")
	errUnpublished = errors.New("events are not published")
)

func start(ctx context.Context, t *testing.T, serve func(context.Context) error) *service {
	t.Helper()
	s := &service{drained: make(chan struct{}), ended: make(chan error, 1)}
	running, stopBus := context.WithCancelCause(context.Background())
	s.stopBus = stopBus
	bus := shutdown.Bus{
		Run: func(ctx context.Context) error {
			defer close(s.drained)
			defer context.AfterFunc(ctx, func() { stopBus(nil) })()
			if <-running.Done(); errors.Is(context.Cause(running), errBus) {
				return errBus
			}
			await.Work(handlerTime)
			return nil
		},
		Shutdown:     func(context.Context) error { stopBus(nil); <-s.drained; return nil },
		LastRun:      func(context.Context) {},
		StopCopiers:  func() error { s.noCopiers.Store(true); return nil },
		StopWatchers: func() error { s.noWatchers.Store(true); return nil },
		DrainTimeout: drainTimeout,
	}
	s.Owner = shutdown.New(shutdown.Parts{
		Bus: bus, DrainTimeout: drainTimeout, Log: slog.New(slog.DiscardHandler),
		Check: func(context.Context) error { return nil },
		AwaitPublished: func(ctx context.Context) func() error {
			if !s.unpublished.Load() {
				return func() error { return nil }
			}
			<-ctx.Done()
			return func() error { return errUnpublished }
		},
		Close: func() error {
			if s.closes.Add(1); !isClosed(s.drained) || !s.noWatchers.Load() {
				t.Error("the databases close under a handler or a watcher")
			}
			return nil
		},
	})
	signals := func(first func()) func() { s.signal = first; return func() {} }
	go func() {
		s.ended <- s.Run(ctx, shutdown.Plan{Serve: serve, Service: true, Signals: signals, LeaveOpen: true})
	}()
	synctest.Wait()
	return s
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func TestEachCauseStopsTheHandlersAndClosesOnce(t *testing.T) {
	t.Parallel()
	for _, cause := range []string{"context", "signal", "Close", "server", "bus"} {
		t.Run(cause, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if cause == "signal" {
					ctx = context.WithoutCancel(ctx)
				}
				port := make(chan struct{})
				s := start(ctx, t, func(ctx context.Context) error {
					select {
					case <-ctx.Done():
					case <-port:
					}
					return nil
				})
				go map[string]func(){
					"context": cancel, "signal": s.signal, "Close": func() { _ = s.Close() },
					"server": func() { close(port) }, "bus": func() { s.stopBus(errBus) },
				}[cause]()
				synctest.Wait()
				if !s.Unready() || !isClosed(s.Stopping()) {
					t.Error("the stop has not begun")
				}
				if err := <-s.ended; errors.Is(err, errBus) != (cause == "bus") || s.closes.Load() != 1 {
					t.Errorf("Run returned %v, and closed %d times", err, s.closes.Load())
				}
			})
		})
	}
}

func TestDatabasesStayOpenAfterASignalUntilTheContextEnds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name         string
		serve        func(context.Context) error
		request, run time.Duration
	}{
		{"Run waits for the caller", nil, 4 * time.Second, 4 * time.Second},
		{"Run waits at most for five seconds", nil, time.Minute, 5 * time.Second},
		{"RunWith waits only for its server", func(ctx context.Context) error { <-ctx.Done(); return nil }, time.Minute, handlerTime},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				s, began := start(ctx, t, c.serve), time.Now()
				s.signal()
				time.AfterFunc(c.request, func() {
					if !isClosed(s.drained) || s.noWatchers.Load() || s.closes.Load() != 0 {
						t.Error("at the end of the last request the handlers run, or the watchers or the databases have ended")
					}
					cancel()
				})
				if err := <-s.ended; err != nil || time.Since(began) != c.run {
					t.Errorf("Run returned %v after %v, want %v", err, time.Since(began), c.run)
				}
				if !s.noCopiers.Load() {
					t.Error("main may exit now, and the process is still a member of the groups that copy events")
				}
				<-ctx.Done()
				if synctest.Wait(); s.closes.Load() != 1 {
					t.Errorf("the databases were closed %d times", s.closes.Load())
				}
			})
		})
	}
}

func TestSignalEndsTheWaitForTheEventsOfAJob(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		done := make(chan struct{})
		s := start(context.Background(), t, func(context.Context) error { <-done; return nil })
		s.unpublished.Store(true)
		close(done)
		await.Virtual(drainTimeout / 2)
		if isClosed(s.drained) {
			t.Fatal("the bus stopped before the events were published")
		}
		began := time.Now()
		s.signal()
		if err := <-s.ended; !errors.Is(err, errUnpublished) || time.Since(began) != handlerTime {
			t.Errorf("Run returned %v after %v", err, time.Since(began))
		}
	})
}
