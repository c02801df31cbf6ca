package config_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/baggage"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/configtest"
)

func TestOneKeyCarriesBaggageFromAnOutboxWithoutARelayToTheHandler(t *testing.T) {
	t.Parallel()
	text := configtest.File(t, "memory://") + "baggage: true\n"
	producer, consumer := configtest.Open(t, strings.Replace(text, "retention: 1h", "relay: false", 1)), configtest.Open(t, text)
	bag, err := baggage.Parse("tenant=blue")
	if err != nil {
		t.Fatal(err)
	}
	box, topic := producer.Outbox("default"), configtest.Orders()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err = box.InTx(ctx, func(tx *sql.Tx) error {
		return box.Record(baggage.ContextWithBaggage(ctx, bag), tx, topic, configtest.Placed{OrderID: 7})
	})
	if err != nil {
		t.Fatal(err)
	}
	tenant := ""
	bus.Handle(consumer.Bus(), topic, "fulfillment", func(ctx context.Context, _ configtest.Placed) error {
		tenant = baggage.FromContext(ctx).Member("tenant").Value()
		stop()
		return nil
	})
	if err := consumer.Run(ctx); err != nil || tenant != "blue" {
		t.Errorf("the handler got the tenant %q: %v", tenant, err)
	}
}
