// Package prom exposes a program's metrics to Prometheus:
//
//	mux.Handle("GET /metrics", prom.Handler())
//
// It is a separate package so that programs with another exporter do not link the Prometheus
// client.
package prom

import (
	"errors"
	"net/http"
	"sync"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"go.opentelemetry.io/otel"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
)

// Handler installs a global OpenTelemetry meter provider that exports to the default Prometheus
// registry, and returns a handler for that registry. It therefore serves Seambus's metrics along
// with the Go runtime's and your own. You can call it before or after seambus.Open. See
// docs/tables/metrics.md for the metric names.
//
// Handler does not replace an existing global provider from the OpenTelemetry SDK. If you have set
// one, every request fails with status 500 and an explanation. The handler has no authentication,
// and metric labels contain topic and group names.
func Handler() http.Handler {
	if err := install(); err != nil {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "prom: "+err.Error(), http.StatusInternalServerError)
		})
	}
	return promhttp.Handler()
}

var errOtherProvider = errors.New("the program has set its own meter provider: add a Prometheus exporter to that one, and serve promhttp.Handler")

var install = sync.OnceValue(func() error {
	if _, set := otel.GetMeterProvider().(*sdkmetric.MeterProvider); set {
		return errOtherProvider
	}
	exporter, err := otelprom.New(otelprom.WithoutScopeInfo(), otelprom.WithoutTargetInfo())
	if err != nil {
		return err
	}
	otel.SetMeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(exporter)))
	return nil
})
