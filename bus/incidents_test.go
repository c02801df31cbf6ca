package bus_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// withIncidents is the memory transport with something to report.
type withIncidents struct {
	*memory.Transport
	all []transport.Incident
}

func (w withIncidents) Incidents() []transport.Incident { return w.all }

func TestIncidentsOfTheTransportShowInHealthAndMetrics(t *testing.T) {
	t.Parallel()
	loss := transport.Incident{Kind: transport.Loss, Topic: "orders", Group: "mail", Err: errors.New("8 records")}
	figures := metricstest.New(t)
	b := newBus(t, withIncidents{newMemory(t), []transport.Incident{loss, loss}}, bus.WithMeterProvider(figures))
	figures.Want(t, `seambus_bus_incident{group="mail",kind="loss",topic="orders"} 1`)
	if got := b.Health(t.Context()); !slices.Contains(got, bus.Problem{Part: "transport memory", Err: loss}) {
		t.Errorf("Health returns %v", got)
	}
}
