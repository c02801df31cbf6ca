package seambus

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/internal/flow/shutdown"
)

// Run runs the handlers and relays until ctx is canceled or the process receives SIGTERM or SIGINT.
// Use it in a program that has no server, or that stops its server itself. It shuts down as
// described at [App.RunWith], and returns nil after a clean shutdown.
//
// After a signal, Run also waits up to five seconds for ctx to be canceled, so that main does not
// exit while your server is finishing its last requests. It skips this wait if ctx can never be
// canceled, as with [context.Background].
func (a App) Run(ctx context.Context) error { return a.RunWith(ctx, nil) }

// RunWith runs the bus alongside your own server, such as a gRPC server. serve must run that server
// until its context is canceled, then finish its requests and return. RunWith blocks, and returns
// nil after a clean shutdown. For health checks, see [App.Probes].
//
// Shutdown begins when ctx is canceled, the process receives SIGTERM or SIGINT, serve returns, the
// bus fails, or Close is called:
//
//  1. No new event handlers start, the relays stop, and /readyz fails.
//  2. If /healthz or /readyz has ever been probed, serve keeps running for five seconds (or
//     drain_timeout, if shorter) so that traffic can drain. Then its context is canceled and
//     [App.Stopping] is closed.
//  3. Running handlers and requests have another drain_timeout (30 seconds by default) to finish.
//     Handlers are then canceled, and have five seconds to return. serve must end its own
//     requests by then.
//  4. Once serve has returned, the watchers stop, and the broker and databases are closed. If you
//     call the app's Close method, this step happens even if serve is still running.
//
// serve can also be a batch job that records events and then returns nil. If the process runs a
// relay, RunWith then delays step 1 until the job's events have been published, for at most
// drain_timeout. It waits for all events that this process recorded, except scheduled ones. A
// signal ends the wait. If events remain, RunWith returns
// [github.com/seambus/seambus/outbox.ErrUnpublished]. Do not rerun the job: the events are
// committed, and the next relay will publish them.
//
// A second signal terminates the process immediately, even if the program handles signals itself.
// Signals within half a second of each other count as one.
//
// After a signal, your program may still need the databases, so step 4 is deferred until you cancel
// ctx or call Close, even if RunWith has returned. Step 4 is not deferred if ctx can never be
// canceled, as with [context.Background].
//
// While step 4 is deferred, watchers keep reading events from the inbox database. However, this
// process has stopped copying events there from the broker, so new events reach its watchers only
// if another replica is still running.
func (a App) RunWith(ctx context.Context, serve func(ctx context.Context) error) error {
	return shutdown.OwnerOf(a.Stack).Run(ctx, shutdown.Plan{Serve: serve, Service: true, Signals: a.notify, LeaveOpen: true})
}

// Probes returns the handler for /healthz and /readyz, for use in a server that you pass to
// [App.RunWith]. As with [health.Public], its responses contain no error messages. Unlike that
// handler, it also reflects the app's shutdown.
func (a App) Probes() http.Handler { return a.frontend() }

// Stopping returns a channel that is closed when the server stops accepting requests. Use it to end
// requests that never finish on their own, such as a stream of server-sent events:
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
// Request contexts are not canceled at this point, so ordinary requests can finish.
func (a App) Stopping() <-chan struct{} { return shutdown.OwnerOf(a.Stack).Stopping() }

// frontend is the HTTP side of an app. It follows the stop, and decides nothing about it.
type frontend struct {
	stop   *shutdown.Owner
	health http.Handler
	log    *slog.Logger
}

// ServeHTTP answers the probes.
func (f *frontend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ready, live := r.URL.Path == health.ReadyPath, r.URL.Path == health.LivePath
	if !f.stop.Unready() || !ready && !live {
		if ready || live {
			f.stop.Probed()
		}
		f.health.ServeHTTP(w, r)
		return
	}
	// The bus may have ended, but the process must live until its requests have finished.
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if ready || f.stop.Overdue() {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = io.WriteString(w, `{"status":"stopping"}`+"\n") // it fails only if the client has left
}
