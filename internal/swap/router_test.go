package swap

import (
	"fmt"
	"testing"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/transport"
)

func TestOnlyDestinationsThatShareABrokerForEachTopicAreOneStepApart(t *testing.T) {
	t.Parallel()
	many := func(route broker.Route) string { // the text is shortened
		routes := map[string]broker.Route{"orders": route}
		for i := range 20 {
			routes[fmt.Sprint("invoices-", i)] = route
		}
		r, err := broker.NewRoutes(map[string]transport.Transport{"sql": broker.Settings{}, "kafka": broker.Settings{}}, "sql", routes)
		if err != nil {
			t.Fatal(err)
		}
		return Destination(r)
	}
	moving, moved := many(broker.Route{Transport: "kafka", From: "sql"}), many(broker.Route{Transport: "kafka"})
	for _, c := range []struct {
		a, b string
		used []string
		want bool
	}{
		{"sql", "sql, orders: sql and kafka", nil, true},
		{"sql, orders: sql and kafka", "sql, orders: kafka", nil, true},
		{"sql, orders: kafka", "sql, orders: kafka and sql", nil, true},
		{"sql, orders: kafka", "kafka", []string{"orders"}, true},
		{"sql, orders: kafka", "kafka", []string{"orders", "parcels"}, false},
		{"sql", "kafka", nil, false},
		{"sql", "sql, orders: kafka", nil, false},
		{"sql", "sql, orders: sql and kafka, parcels: kafka", nil, false},
		{"sql, orders: sql and kafka", "nats", nil, false},
		{"sql", moving, nil, true},
		{moving, moved, nil, true},
		{moved, "kafka", []string{"invoices-1", "orders"}, true},
		{moved, "kafka", []string{"carts", "orders"}, false},
		{"sql", moved, nil, false},
	} {
		for _, pair := range [][2]string{{c.a, c.b}, {c.b, c.a}} {
			got, err := OneStepApart(pair[0], pair[1], func() ([]string, error) { return c.used, nil })
			if err != nil || got != c.want {
				t.Errorf("%q with the topics %v: got %t, %v", pair, c.used, got, err)
			}
		}
	}
}
