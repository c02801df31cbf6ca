package inbox_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/await"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestBusLeavesAnEventWithUnpublishedMessagesToTheRouter(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		orders, broker := event.NewTopic("orders", placed{}), memory.New()
		defer broker.Close()
		readable := func(id string) *message.Message {
			msg := message.NewMessage(id, []byte(`{"order":"41"}`))
			msg.Metadata = message.Metadata{event.MetaID: id, event.MetaType: "order.placed", event.MetaPartitionKey: id}
			return msg
		}
		unreadable := func(id string) *message.Message { return message.NewMessage(id, nil) }
		handle := func(context.Context, placed) error {
			t.Error("the bus has handled an event again")
			return nil
		}
		router := startProcess(t, b, kitchen, "cook")
		router.returns = true

		for _, c := range []struct {
			id       string
			message  func(id string) *message.Message
			register func(*bus.Bus)
		}{
			{"alone", readable, func(to *bus.Bus) { bus.Handle(to, orders, "kitchen", handle) }},
			{"batch", readable, func(to *bus.Bus) { bus.HandleBatch(to, orders, "kitchen", bus.Each(handle)) }},
			{"unreadable", unreadable, func(to *bus.Bus) { bus.Handle(to, orders, "kitchen", handle) }},
		} {
			router.broken = true
			router.send("cook", c.message(c.id))

			var log await.Buffer
			successor, err := bus.New(broker, bus.WithInbox(b.in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			must(t, err)
			c.register(successor)
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- successor.Run(ctx) }()
			await.Receive(t, "the start of the bus", successor.Ready())
			must(t, broker.Publisher().Publish("orders", c.message(c.id)))
			await.That(t, c.id+": the bus refuses the event", func() bool { return strings.Contains(log.String(), "run that router again") })

			router.broken = false
			router.send("cook", c.message(c.id))
			await.That(t, c.id+": the bus acknowledges the copy", func() bool {
				lag, err := broker.Lag(t.Context(), "orders", "kitchen")
				return err == nil && lag == 0
			})
			stop()
			must(t, await.Receive(t, "the end of the bus", ended))
		}
		if parked := one[int](t, b.db, `SELECT count(*) FROM seambus_parked`); len(router.published) != 3 || parked != 0 {
			t.Errorf("%d published messages and %d parked events, want 3 and 0", len(router.published), parked)
		}
	})
}

// A bus acknowledges an event that Delay has accepted.
func TestEventWithUnpublishedMessagesIsNotDelayed(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		router := startProcess(t, b, kitchen, "cook")
		router.returns, router.broken = true, true
		router.send("cook", message.NewMessage("1", nil))

		msg := message.NewMessage("1", nil)
		msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "kitchen"}))
		if parked, err := b.in.Delay(msg, time.Hour); parked || !consume.IsUncounted(err) {
			t.Errorf("got %t and %v, want a refusal", parked, err)
		}
	})
}
