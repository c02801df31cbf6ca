// Package prom serves the metrics of a program to Prometheus:
//
//	mux.Handle("GET /metrics", prom.Handler())
//
// It is a separate package so that programs with another exporter do not link Prometheus's client.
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

// Handler makes Prometheus's default registry the global meter provider of OpenTelemetry, and
// serves that registry. So it shows the metrics of an app from seambus.Open, those of the Go
// runtime, and your own. It may be called before or after seambus.Open. docs/tables/metrics.md lists
// the names.
//
// Handler does not replace a global provider of OpenTelemetry's SDK. If the program has set one,
// each request fails with status 500 and the remedy. The handler has no password, and the labels
// contain the names of topics and groups.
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
