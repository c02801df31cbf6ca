package bus_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/metricstest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/route"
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

func TestBrokerThatIsDownIsOneProblemAndHidesNoOther(t *testing.T) {
	t.Parallel()
	incident := func(kind transport.IncidentKind, group string) transport.Incident {
		return transport.Incident{Kind: kind, Topic: "orders", Group: group, Err: errors.New("failed")}
	}
	stall, loss, elsewhere := incident(transport.Stall, "mail"), incident(transport.Loss, "mail"), incident(transport.Stall, "audit")
	down := withIncidents{newMemory(t), []transport.Incident{incident(transport.Stall, "search"), stall, loss}}
	must(t, down.Close())
	both, err := route.New(map[string]transport.Transport{"down": down, "up": withIncidents{newMemory(t), []transport.Incident{elsewhere}}}, "up", nil)
	must(t, err)
	found := newBus(t, both).Health(t.Context())
	var texts []string
	for _, p := range found {
		texts = append(texts, p.Err.Error())
	}
	if want := []string{"not running yet", "down: memory: closed", loss.Error(), elsewhere.Error()}; !slices.Equal(texts, want) {
		t.Fatalf("got %q, want %q", texts, want)
	}
	if !errors.Is(found[1].Err, stall) {
		t.Error("the broker's problem does not wrap its stalls")
	}
}
