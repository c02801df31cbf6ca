package metrics

import (
	"context"
	"errors"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"
)

// maker creates instruments and collects the errors.
type maker struct {
	meter metric.Meter
	errs  []error
}

func newMaker(p metric.MeterProvider) *maker {
	if p == nil {
		return &maker{meter: noop.Meter{}, errs: []error{errors.New("meter provider is nil")}}
	}
	return &maker{meter: p.Meter(Scope)}
}

func (m *maker) err() error { return errors.Join(m.errs...) }

func (m *maker) note(err error) { m.errs = append(m.errs, err) }

func (m *maker) counter(name string) metric.Int64Counter {
	unit, help := described(name)
	c, err := m.meter.Int64Counter(name, unit, help)
	m.note(err)
	return c
}

func (m *maker) histogram(name string) metric.Float64Histogram {
	unit, help := described(name)
	h, err := m.meter.Float64Histogram(name, unit, help, buckets())
	m.note(err)
	return h
}

// observable creates an instrument that is read when metrics are collected. Its name and unit say
// which kind it is.
func (m *maker) observable(name string) (o metric.Observable) {
	unit, help := described(name)
	var err error
	switch {
	case spec(name).Unit == seconds:
		o, err = m.meter.Float64ObservableGauge(name, unit, help)
	case strings.HasSuffix(name, "_total"):
		o, err = m.meter.Int64ObservableCounter(name, unit, help)
	default:
		o, err = m.meter.Int64ObservableGauge(name, unit, help)
	}
	m.note(err)
	return o
}

// showFunc passes the current value of an instrument to the collector of metrics.
type showFunc func(name string, value float64, labels ...attribute.KeyValue)

// observe creates the instruments called names. It calls read each time metrics are collected,
// until the registration ends.
func (m *maker) observe(read func(ctx context.Context, show showFunc), names ...string) (metric.Registration, error) {
	instruments, all := make(map[string]metric.Observable), make([]metric.Observable, len(names))
	for i, name := range names {
		all[i] = m.observable(name)
		instruments[name] = all[i]
	}
	if err := m.err(); err != nil {
		return nil, err
	}
	return m.meter.RegisterCallback(func(ctx context.Context, to metric.Observer) error {
		read(ctx, func(name string, value float64, labels ...attribute.KeyValue) {
			switch o := instruments[name].(type) {
			case metric.Float64Observable:
				to.ObserveFloat64(o, value, metric.WithAttributes(labels...))
			case metric.Int64Observable:
				to.ObserveInt64(o, int64(value), metric.WithAttributes(labels...))
			}
		})
		return nil
	}, all...)
}

func one(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
