package seambus

import (
	"context"
	"io"
	"log/slog"
	"net/http"

	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/internal/flow/shutdown"
)

// Run runs the handlers and the relays until ctx ends, or until the process gets SIGTERM or SIGINT.
// Use it in a program that has no server, or that stops its server itself. It stops as
// [App.RunWith] does, and returns nil after a clean stop.
//
// After a signal, Run also waits until ctx ends, at most for five seconds, so that main does not
// exit during the last requests of your server. It does not wait for a context that cannot end,
// such as [context.Background].
func (a App) Run(ctx context.Context) error { return a.RunWith(ctx, nil) }

// RunWith runs the bus beside a server of your own, such as a gRPC server. serve must run that
// server until its context ends, and then finish its requests and return. RunWith blocks, and
// returns nil after a clean stop. For probes, see [App.Probes].
//
// The app stops when ctx ends, when the process gets SIGTERM or SIGINT, when serve returns, when the
// bus fails, or when Close is called:
//
//  1. No new handler of an event begins, the relays stop, and /readyz fails.
//  2. If /healthz or /readyz was ever asked, serve goes on for five seconds, or for drain_timeout
//     if that is shorter. Then its context ends, and so does [App.Stopping].
//  3. Running handlers and requests have drain_timeout (30 s) more to finish. Then handlers
//     are cancelled, and have five seconds to return. serve must end its own requests by then.
//  4. When serve has returned, the watchers end, and the broker and the databases close. Close does not
//     wait for serve.
//
// serve may also be a batch job. If it returns nil by itself and the process runs a relay, RunWith
// waits up to drain_timeout before step 1, until the events that this process has recorded are
// published. Scheduled events do not count, and a signal ends the wait. If events remain, RunWith
// returns [github.com/seambus/seambus/outbox.ErrUnpublished]: they are committed and the next relay
// publishes them, so do not rerun the job.
//
// A second signal ends the process at once, also if the program handles signals itself. Signals within
// half a second count as one.
//
// After a signal, the program may still have work that needs the databases. So step 4 is put off
// until you cancel ctx or call Close, even if RunWith has returned. Meanwhile watchers get only the
// events that other processes of the service fetch from the broker. If ctx cannot be cancelled, as
// with [context.Background], step 4 is not put off.
func (a App) RunWith(ctx context.Context, serve func(ctx context.Context) error) error {
	return shutdown.OwnerOf(a.Stack).Run(ctx, shutdown.Plan{Serve: serve, Service: true, Signals: a.notify, LeaveOpen: true})
}

// Probes returns the handler for /healthz and /readyz, for a server that you give to [App.RunWith].
// Its answers have no error texts; see [health.Public]. Unlike those, they follow the stop of the app.
func (a App) Probes() http.Handler { return a.frontend() }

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
