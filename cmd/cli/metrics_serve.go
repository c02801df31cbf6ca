package cli

import (
	"context"
	"net/http"

	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// serve answers until ctx ends.
func (e *exposition) serve(ctx context.Context, address string) error {
	l, err := listen(ctx, address)
	if err != nil {
		return err
	}
	sayf(e.errOut, "seambus: metrics on http://%s/metrics\n", l.Addr())
	return serve(ctx, l, e.handler())
}

func (e *exposition) handler() http.Handler {
	mux := http.NewServeMux()
	figures := promhttp.HandlerFor(e.registry, promhttp.HandlerOpts{MaxRequestsInFlight: 10})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		_, _ = e.refresh(context.WithoutCancel(r.Context())) // the metrics reader_up show errors
		figures.ServeHTTP(w, r)
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { sayf(w, "ok\n") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if usable, _ := e.refresh(context.WithoutCancel(r.Context())); !usable {
			http.Error(w, "a database cannot be read; see the log", http.StatusServiceUnavailable)
			return
		}
		sayf(w, "ok\n")
	})
	return mux
}
