package sqs_test

import (
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"

	"github.com/seambus/seambus/transport/sqs"
)

type b3 struct{ propagation.TraceContext }

func (b3) Fields() []string {
	return []string{"b3-a", "b3-b", "b3-c", "b3-d", "b3-e", "b3-f", "b3-g", "b3-h"}
}

func TestHeadersOfThePropagatorTakeNoAttributeFromOthers(t *testing.T) { //nolint:paralleltest // it sets a global
	otel.SetTextMapPropagator(b3{})
	defer otel.SetTextMapPropagator(propagation.NewCompositeTextMapPropagator())
	msg := message.NewMessage("1", []byte("{}"))
	others := []string{"ce_partitionkey", "traceparent", "tenant"}
	for _, name := range append(b3{}.Fields(), others...) {
		msg.Metadata[name] = "x"
	}
	sent, err := sqs.Marshaler{}.Marshal(msg)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range others {
		if _, ok := sent.MessageAttributes[name]; !ok {
			t.Errorf("%s has no attribute", name)
		}
	}
}
