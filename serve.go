package seambus

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/internal/flow/shutdown"
)

// Serve runs the bus and serves handler on address. As in net/http, ":8080" listens on all
// interfaces. Serve adds the /healthz and /readyz endpoints (see [App.Probes]), and serves only
// those if handler is nil.
//
// When ctx is canceled or the process receives SIGTERM or SIGINT, Serve shuts down gracefully, as
// described at [App.RunWith]. Requests and event handlers have drain_timeout (30 seconds by
// default) to finish, plus five seconds if the app has ever received a probe. Long-running requests
// must watch [App.Stopping]. A second signal terminates the process immediately.
//
// Serve returns nil after a clean shutdown, and always closes the app. To configure TLS or server
// limits, use [App.ServeWith].
func (a *App) Serve(ctx context.Context, address string, handler http.Handler) error {
	return a.ServeWith(ctx, &http.Server{Addr: address, Handler: handler}) //nolint:gosec // ServeWith sets the limits
}

// ServeWith is like [App.Serve], but uses your own server. It wraps the server's Handler, and
// serves TLS if TLSConfig is set, in which case TLSConfig must contain the certificate. Do not
// start or stop the server yourself.
//
// If you leave them unset, ReadHeaderTimeout is 10 seconds and IdleTimeout is 2 minutes. If you set
// ReadTimeout, it becomes the default for these two timeouts, as in net/http. A negative duration
// means no limit. Keep IdleTimeout longer than your load balancer's idle timeout.
//
// If ErrorLog is nil, the server's errors go to the app's logger.
func (a *App) ServeWith(ctx context.Context, server *http.Server) error {
	if server == nil {
		return errors.Join(errors.New("seambus: server is nil"), a.Close())
	}
	listener, err := listen(context.WithoutCancel(ctx), server.Addr)
	if err != nil {
		return errors.Join(err, a.Close())
	}
	defer func() { _ = listener.Close() }() // the server closes it, unless the start fails before
	front := a.frontend()
	serve := func(ctx context.Context) error { return front.serve(ctx, server, listener) }
	return front.stop.Run(ctx, shutdown.Plan{Serve: serve, Service: true, Signals: a.notify})
}

func listen(ctx context.Context, address string) (net.Listener, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, fmt.Errorf("seambus: address is %q, want host:port or :port", address)
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("seambus: %w", err)
	}
	return listener, nil
}

// serve runs web until ctx ends, and then lets its requests finish.
func (f *frontend) serve(ctx context.Context, web *http.Server, listener net.Listener) error {
	web.Handler = f.withProbes(web.Handler)
	web.ReadHeaderTimeout = cmp.Or(web.ReadHeaderTimeout, web.ReadTimeout, 10*time.Second)
	web.IdleTimeout = cmp.Or(web.IdleTimeout, web.ReadTimeout, 2*time.Minute)
	web.ErrorLog = cmp.Or(web.ErrorLog, slog.NewLogLogger(f.log.Handler(), slog.LevelError))
	f.log.InfoContext(ctx, "serving HTTP", "address", listener.Addr().String())
	ended := make(chan error, 1)
	go func() {
		if web.TLSConfig != nil {
			ended <- web.ServeTLS(listener, "", "")
		} else {
			ended <- web.Serve(listener)
		}
	}()
	select {
	case err := <-ended:
		f.stop.ServerFailed()
		return errors.Join(fmt.Errorf("seambus: serve: %w", err), f.finishRequests(ctx, web))
	case <-ctx.Done():
		return f.finishRequests(ctx, web)
	}
}

func (f *frontend) finishRequests(ctx context.Context, web *http.Server) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), f.stop.DrainTimeout())
	defer cancel()
	if err := web.Shutdown(ctx); err != nil {
		_ = web.Close() // it cancels the contexts of the remaining requests
		return fmt.Errorf("seambus: requests did not finish within drain_timeout (%v); long-running requests must return when App.Stopping is closed: %w", f.stop.DrainTimeout(), err)
	}
	return nil
}

func (f *frontend) withProbes(handler http.Handler) http.Handler {
	if handler == nil {
		handler = http.NotFoundHandler()
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.stop.Unready() {
			// The client then opens a new connection. If the server closed an idle one later, the
			// client's next request could already be on its way.
			w.Header().Set("Connection", "close")
		}
		if r.URL.Path == health.ReadyPath || r.URL.Path == health.LivePath {
			f.ServeHTTP(w, r)
		} else {
			handler.ServeHTTP(w, r)
		}
	})
}
