package seambus

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/seambus/seambus/bus/health"
)

// Run is [App.RunWith] for a program without a server.
func (a App) Run(ctx context.Context) error { return a.RunWith(ctx, nil) }

// RunWith runs the bus and serve, such as a gRPC server whose requests record events. When its context
// ends, serve must finish its requests and return. For probes, see [App.Probes].
//
// The app stops when ctx ends, when the process gets SIGTERM or SIGINT, when serve returns, or when the
// bus fails:
//
//  1. No new handler of an event begins, the relays stop, and /readyz fails.
//  2. If /readyz was ever asked, serve goes on for five seconds, or for drain_timeout if that is
//     shorter. Then its context ends, and so does [App.Stopping].
//  3. Running handlers and requests have drain_timeout (30 s) more to finish. Then handlers
//     are cancelled, and have five seconds to return. serve must end its own requests by then.
//  4. When serve has returned, the broker and the databases close.
//
// A second signal ends the process at once, also if the program handles signals itself. RunWith returns
// nil after a clean stop. In each case the app is closed afterwards.
func (a App) RunWith(ctx context.Context, serve func(ctx context.Context) error) error {
	ctx, ignoreSignals := untilSignal(ctx, a.Logger())
	defer ignoreSignals()
	return a.lifecycle().run(ctx, a.Stack.RunWith, a.Bus().Shutdown, serve)
}

// Probes returns the handler for /healthz and /readyz, for a server that you give to [App.RunWith].
// Its answers have no error texts; see [health.Public]. Unlike those, they follow the stop of the app.
func (a App) Probes() http.Handler { return a.lifecycle() }

// Stopping returns a channel that is closed when the server stops accepting requests. A request that
// never ends by itself, such as a stream of server-sent events, must then return:
//
//	select {
//	case update := <-updates:
//		send(w, update)
//	case <-app.Stopping():
//		return
//	case <-r.Context().Done():
//		return
//	}
//
// The contexts of requests do not end at this time, so that ordinary requests can finish.
func (a App) Stopping() <-chan struct{} { return a.lifecycle().stopping }

// untilSignal returns a context that ends with the first signal. The second one ends the process. It
// does this itself, because another signal.Notify of the program would prevent the default action.
func untilSignal(ctx context.Context, log *slog.Logger) (_ context.Context, release func()) {
	if inVirtualTime() {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		<-signals
		cancel()
		if second, ok := (<-signals).(syscall.Signal); ok {
			log.Warn("second signal, process ends at once", "signal", second.String())
			os.Exit(128 + int(second)) // the code with which a shell reports the signal
		}
	})
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		waiting.Wait()
	}
}

// inVirtualTime reports whether the caller runs in a test with testing/synctest, where signal.Notify
// crashes the process. Only there does time.Now have no monotonic reading, which Round strips.
func inVirtualTime() bool {
	now := time.Now()
	return now == now.Round(0) //nolint:staticcheck // Equal ignores that reading
}

// unreadyFor is how long a stopping service still accepts requests. A load balancer needs a moment
// to notice the stop, and would otherwise send requests to a closed port.
const unreadyFor = 5 * time.Second

// overdueAfter is how long after its deadline a stop may go on before /healthz fails. If the bus has
// failed and serve hangs, only this probe ends the process.
const overdueAfter = 10 * time.Second

// lifecycle decides when each part of an app stops, and answers the probes.
type lifecycle struct {
	probes http.Handler
	log    *slog.Logger
	drain  time.Duration
	// busDrain differs from drain only if the program has given the bus its own drain timeout.
	busDrain time.Duration

	probed      atomic.Bool // /readyz was asked, so a load balancer may send the requests
	unready     atomic.Bool // the stop has begun
	overdue     atomic.Bool // the stop has missed its deadline
	stopping    chan struct{}
	stopServing func() // closes stopping
}

func newLifecycle(probes http.Handler, log *slog.Logger, drain time.Duration) *lifecycle {
	l := &lifecycle{probes: probes, log: log, drain: drain, busDrain: drain, stopping: make(chan struct{})}
	l.stopServing = sync.OnceFunc(func() { close(l.stopping) })
	return l
}

type runFunc = func(ctx context.Context) error

// run is [App.RunWith] without signals. runStack runs the bus beside a function, and stopBus stops it.
func (l *lifecycle) run(ctx context.Context, runStack func(context.Context, runFunc) error, stopBus, serve runFunc) error {
	if serve == nil {
		serve = func(ctx context.Context) error { <-ctx.Done(); return nil }
	}
	var steps sync.WaitGroup
	defer steps.Wait()
	defer l.stopServing()
	running, ended := context.WithCancel(context.WithoutCancel(ctx))
	defer ended()
	serving, stopServing := context.WithCancel(running)
	defer stopServing()
	return runStack(ctx, func(stop context.Context) error {
		steps.Go(func() {
			<-stop.Done()
			notice := l.beginStop(running)
			deadline, cancel := context.WithTimeout(running, notice+l.busDrain)
			defer cancel()
			steps.Go(func() { _ = stopBus(deadline) }) // runStack returns the same error
			select {
			case <-time.After(notice):
			case <-running.Done():
			}
			l.stopServing()
			stopServing()
			defer time.AfterFunc(max(l.drain, l.busDrain)+overdueAfter, func() { l.overdue.Store(true) }).Stop()
			<-running.Done()
		})
		return serve(serving)
	})
}

// beginStop lets /readyz fail, and returns how long the server must still accept requests.
func (l *lifecycle) beginStop(ctx context.Context) (notice time.Duration) {
	l.unready.Store(true)
	l.log.InfoContext(ctx, "service is stopping")
	if l.probed.Load() {
		return min(unreadyFor, l.drain)
	}
	return 0
}

// ServeHTTP answers the probes.
func (l *lifecycle) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ready, live := r.URL.Path == health.ReadyPath, r.URL.Path == health.LivePath
	if !l.unready.Load() || !ready && !live {
		l.probed.CompareAndSwap(false, ready)
		l.probes.ServeHTTP(w, r)
		return
	}
	// The bus may have ended, but the process must live until its requests have finished.
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if ready || l.overdue.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = io.WriteString(w, `{"status":"stopping"}`+"\n") // it fails only if the client has left
}
