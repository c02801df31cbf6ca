package metrics

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
)

// Incident has the labels of something that a transport reports.
type Incident struct{ Topic, Group, Kind string }

// ObserveIncidents calls read each time metrics are collected.
func ObserveIncidents(p metric.MeterProvider, read func() []Incident) error {
	_, err := newMaker(p).observe(func(_ context.Context, show showFunc) {
		for _, i := range read() {
			show(BusIncident, 1, attribute.String(LabelTopic, i.Topic), attribute.String(LabelGroup, i.Group), attribute.String(LabelKind, i.Kind))
		}
	}, BusIncident)
	return err
}
