package sqs_test

import (
	"testing"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/transport/sqs"
)

// Watermill's subscriber does not read packed headers, and cqrs skips a message without a name.
func TestCQRSNameIsAnAttributeOfItsOwn(t *testing.T) {
	t.Parallel()
	for _, payload := range []string{"{}", "\x00"} {
		env := &event.Envelope{
			ID: "1", Source: "shop", Type: "order.placed", Subject: "41", PartitionKey: "41", ContentType: "application/json",
			CorrelationID: "0", CausationID: "0", HasVersion: true, Data: []byte(payload),
			Metadata: map[string]string{"name": "shop.OrderPlaced", header.TraceParent: "00"},
		}
		if _, attrs := sqs.Pack(env.Message()); attrs["name"] != "shop.OrderPlaced" || len(attrs) > 10 {
			t.Errorf("payload %q has the attributes %q", payload, attrs)
		}
	}
}
