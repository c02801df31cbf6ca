package bustest_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestDrainDoesNotWaitForAMessageThatIsNotRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		tr := bustest.Wire(memory.New())
		defer tr.Close()
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing"})
		if err != nil {
			t.Fatal(err)
		}
		defer sub.Close()
		if _, err := sub.Subscribe(t.Context(), "orders"); err != nil {
			t.Fatal(err)
		}
		e := event.Envelope{ID: "a1", Source: "shop", Type: "placed", PartitionKey: "a"}
		if err := tr.Publisher().Publish("orders", e.Message()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait() // the kit has taken the message
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := sub.Drain(ctx); err != nil {
			t.Error(err)
		}
	})
}
