package bus

import (
	"go.opentelemetry.io/otel/metric"

	"github.com/seambus/seambus/internal/metrics"
	"github.com/seambus/seambus/transport"
)

// incidents returns what the transport reports. None of it blocks, because another process would
// have the same broker.
func (b *Bus) incidents() (found []Problem) {
	if r, ok := b.transport.(transport.Reporter); ok {
		for _, i := range r.Incidents() {
			found = append(found, Problem{Part: "transport " + b.transport.Capabilities().Name, Err: i})
		}
	}
	return found
}

// observeIncidents shows what the transport reports as a metric, also for a bus that only publishes.
func observeIncidents(p metric.MeterProvider, t transport.Transport) error {
	r, ok := t.(transport.Reporter)
	if !ok {
		return nil
	}
	return metrics.ObserveIncidents(p, func() (all []metrics.Incident) {
		for _, i := range r.Incidents() {
			all = append(all, metrics.Incident{Topic: i.Topic, Group: i.Group, Kind: string(i.Kind)})
		}
		return all
	})
}
