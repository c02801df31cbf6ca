package seambus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/seambus/seambus/bus/health"
)

// unreadyFor is how long a stopping service still accepts requests. A load balancer needs a moment
// to notice the stop, and would otherwise send requests to a closed port.
const unreadyFor = 5 * time.Second

// Serve runs the bus, and serves handler on address. As in package net/http, ":8080" means all
// interfaces. Serve itself answers /healthz and /readyz, without error texts; see [health.Public].
// If handler is nil, it serves only these.
//
// When ctx ends or the process gets SIGTERM or SIGINT, Serve stops in this order:
//
//  1. /readyz fails. If it was ever asked, Serve accepts requests for five more seconds, or for
//     drain_timeout if that is shorter.
//  2. The port closes, and running requests have drain_timeout (30 s) to finish.
//  3. Running handlers of events have drain_timeout to finish.
//  4. The broker and the databases close.
//
// A second signal ends the process at once. If the bus fails, its handlers finish first, and the
// other steps follow. Serve returns nil after a clean stop. In each case the app is closed afterwards.
//
// The server limits only how long headers may take and connections may be idle. For TLS or other
// limits, give your own server to RunWith.
func (a *App) Serve(ctx context.Context, address string, handler http.Handler) error {
	ctx, restoreSignals := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer restoreSignals()
	context.AfterFunc(ctx, restoreSignals)

	listener, err := listen(context.WithoutCancel(ctx), address)
	if err != nil {
		return errors.Join(err, a.Close())
	}
	defer func() { _ = listener.Close() }() // the server closes it, unless RunWith fails before
	if handler == nil {
		handler = http.NotFoundHandler()
	}
	s := &server{handler: handler, probes: health.Public(a.Bus(), a.Logger()), log: a.Logger(), drain: a.drain}
	return a.RunWith(ctx, func(ctx context.Context) error { return s.run(ctx, listener) })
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

// server is the HTTP server of one call of [App.Serve].
type server struct {
	handler http.Handler
	probes  http.Handler
	log     *slog.Logger
	drain   time.Duration

	probed   atomic.Bool // /readyz was asked, so a load balancer may send the requests
	stopping atomic.Bool
}

// run serves until ctx ends, and then does the first two steps of the stop.
func (s *server) run(ctx context.Context, listener net.Listener) error {
	web := &http.Server{
		Handler:           s,
		ReadHeaderTimeout: 10 * time.Second,
		IdleTimeout:       2 * time.Minute,
		ErrorLog:          slog.NewLogLogger(s.log.Handler(), slog.LevelError),
	}
	s.log.InfoContext(ctx, "serving HTTP", "address", listener.Addr().String())
	ended := make(chan error, 1)
	go func() { ended <- web.Serve(listener) }()
	select {
	case err := <-ended:
		return errors.Join(fmt.Errorf("seambus: serve: %w", err), s.finishRequests(ctx, web))
	case <-ctx.Done():
	}

	s.stopping.Store(true)
	s.log.InfoContext(ctx, "service is stopping")
	if s.probed.Load() {
		time.Sleep(min(unreadyFor, s.drain))
	}
	return s.finishRequests(ctx, web)
}

func (s *server) finishRequests(ctx context.Context, web *http.Server) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.drain)
	defer cancel()
	if err := web.Shutdown(ctx); err != nil {
		_ = web.Close() // it cancels the contexts of the remaining requests
		return fmt.Errorf("seambus: requests did not finish within drain_timeout (%v): %w", s.drain, err)
	}
	return nil
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	stopping := s.stopping.Load()
	if stopping {
		// The client then opens a new connection. If the server closed an idle one later, the
		// client's next request could already be on its way.
		w.Header().Set("Connection", "close")
	}
	switch path := r.URL.Path; {
	case path == health.ReadyPath && stopping:
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, `{"status":"stopping"}`+"\n") // it fails only if the client has left
	case path == health.ReadyPath:
		s.probed.Store(true)
		s.probes.ServeHTTP(w, r)
	case path == health.LivePath:
		s.probes.ServeHTTP(w, r)
	default:
		s.handler.ServeHTTP(w, r)
	}
}
