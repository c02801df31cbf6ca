// Package metricstest lets tests read the metrics of a program in Prometheus's format.
package metricstest

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
)

// Figures is a MeterProvider whose metrics tests can read.
type Figures struct {
	*sdkmetric.MeterProvider
	registry *prometheus.Registry
}

// New returns a provider that is shut down when the test ends.
func New(tb testing.TB) *Figures {
	tb.Helper()
	f := &Figures{registry: prometheus.NewRegistry()}
	exporter, err := otelprom.New(otelprom.WithRegisterer(f.registry), otelprom.WithoutScopeInfo(), otelprom.WithoutTargetInfo())
	if err != nil {
		tb.Fatal(err)
	}
	f.MeterProvider = sdkmetric.NewMeterProvider(sdkmetric.WithReader(exporter))
	tb.Cleanup(func() {
		if err := f.Shutdown(context.Background()); err != nil {
			tb.Error(err)
		}
	})
	return f
}

// Text returns all metrics in Prometheus's text format.
func (f *Figures) Text(tb testing.TB) string {
	tb.Helper()
	families, err := f.registry.Gather()
	if err != nil {
		tb.Fatal(err)
	}
	var b bytes.Buffer
	for _, family := range families {
		if _, err := expfmt.MetricFamilyToText(&b, family); err != nil {
			tb.Fatal(err)
		}
	}
	return b.String()
}

// Names returns the names of all metrics.
func (f *Figures) Names(tb testing.TB) []string {
	tb.Helper()
	families, err := f.registry.Gather()
	if err != nil {
		tb.Fatal(err)
	}
	names := make([]string, len(families))
	for i, family := range families {
		names[i] = family.GetName()
	}
	return names
}

// Want fails the test for each line that is missing in the metrics.
func (f *Figures) Want(tb testing.TB, lines ...string) {
	tb.Helper()
	text := f.Text(tb)
	missing := false
	for _, line := range lines {
		if !strings.Contains(text, line+"\n") {
			tb.Errorf("no %s", line)
			missing = true
		}
	}
	if missing {
		tb.Log(text)
	}
}
