package config_test

import (
	"context"
	"database/sql"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/baggage"

	"github.com/seambus/seambus/bus"
)

func TestOneKeyCarriesBaggageFromAnOutboxWithoutARelayToTheHandler(t *testing.T) {
	t.Parallel()
	text := file(t, "memory://") + "baggage: true\n"
	producer, consumer := open(t, strings.Replace(text, "retention: 1h", "relay: false", 1)), open(t, text)
	bag, err := baggage.Parse("tenant=blue")
	if err != nil {
		t.Fatal(err)
	}
	box, topic := producer.Outbox("default"), orders()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err = box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(baggage.ContextWithBaggage(ctx, bag), tx, topic, placed{7}) })
	if err != nil {
		t.Fatal(err)
	}
	tenant := ""
	bus.Handle(consumer.Bus(), topic, "fulfillment", func(ctx context.Context, _ placed) error {
		tenant = baggage.FromContext(ctx).Member("tenant").Value()
		stop()
		return nil
	})
	if err := consumer.Run(ctx); err != nil || tenant != "blue" {
		t.Errorf("the handler got the tenant %q: %v", tenant, err)
	}
}
