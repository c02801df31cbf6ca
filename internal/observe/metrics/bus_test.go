package metrics_test

import (
	"testing"

	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/testkit/metricstest"
)

// An alert on the increase of a counter reacts to the first event only if the series already exists
// with the value zero.
func TestCountersOfASubscriptionStartAtZero(t *testing.T) {
	t.Parallel()
	figures := metricstest.New(t)
	b, err := metrics.NewBus(figures)
	if err != nil {
		t.Fatal(err)
	}
	s := b.Subscription("orders", "mail", []string{"order.placed"}, []string{"handled", "dead"}, []string{"contract", "permanent"})
	const placed, unknown = `event_type="order.placed",group="mail"`, `event_type="unknown",group="mail"`
	figures.Want(t,
		`seambus_bus_dead_letters_total{class="permanent",`+placed+`,topic="orders"} 0`,
		`seambus_bus_dead_letters_total{class="contract",`+unknown+`,topic="orders"} 0`,
		`seambus_bus_events_total{`+placed+`,outcome="handled",topic="orders"} 0`,
		`seambus_bus_events_total{`+unknown+`,outcome="dead",topic="orders"} 0`,
	)
	s.Dead(t.Context(), "order.placed", "permanent")
	figures.Want(t, `seambus_bus_dead_letters_total{class="permanent",`+placed+`,topic="orders"} 1`)
}
