package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestBusLeavesAnEventWithUnpublishedMessagesToTheRouter(t *testing.T) {
	testlevel.Central(t)
	onEach(t, func(t *testing.T, b *bundle) {
		orders, broker := event.NewTopic("orders", placed{}), memory.New()
		defer broker.Close()
		placedAs := func(id string) *message.Message {
			msg := message.NewMessage(id, []byte(`{"order":"41"}`))
			msg.Metadata = message.Metadata{event.MetaID: id, header.Type: "order.placed", event.MetaPartitionKey: id}
			return msg
		}
		reject := bus.WithMiddleware(func(message.HandlerFunc) message.HandlerFunc {
			return func(*message.Message) ([]*message.Message, error) { return nil, bus.Permanent(errBoom) }
		})
		handle := func(context.Context, placed) error {
			t.Error("the bus has handled an event again")
			return nil
		}
		router := startProcess(t, b, kitchen, "cook")
		router.returns = true

		for _, c := range []struct {
			id       string
			register func(*bus.Bus)
		}{
			{"alone", func(to *bus.Bus) { bus.Handle(to, orders, "kitchen", handle) }},
			{"batch", func(to *bus.Bus) { bus.HandleBatch(to, orders, "kitchen", bus.Each(handle)) }},
			{"rejected", func(to *bus.Bus) { bus.Handle(to, orders, "kitchen", handle, reject) }},
		} {
			router.broken = true
			router.send("cook", placedAs(c.id))

			var log await.Buffer
			successor, err := bus.New(broker, bus.WithInbox(b.in), bus.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			must(t, err)
			c.register(successor)
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- successor.Run(ctx) }()
			await.Receive(t, "the start of the bus", successor.Ready())
			must(t, broker.Publisher().Publish("orders", placedAs(c.id)))
			await.That(t, c.id+": the bus refuses the event", func() bool { return strings.Contains(log.String(), "run that router again") })

			router.broken = false
			router.send("cook", placedAs(c.id))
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

func TestRefusalOfAnEventWithUnpublishedMessagesUsesUpNoAttempt(t *testing.T) {
	onEach(t, func(t *testing.T, b *bundle) {
		router := startProcess(t, b, kitchen, "cook")
		router.returns, router.broken = true, true
		router.send("cook", message.NewMessage("1", nil))
		onBus := func(id string) *message.Message {
			msg := message.NewMessage(id, nil)
			msg.SetContext(transport.WithDelivery(t.Context(), &transport.Delivery{Topic: "orders", Group: "kitchen"}))
			return msg
		}

		err := b.in.Batch(t.Context(), "kitchen", []*message.Message{onBus("2"), onBus("1")}, func(context.Context, []*message.Message) error { return nil })
		if named, _ := errors.AsType[event.BatchError](err); len(named) != 1 || !consume.IsUncounted(named[1]) {
			t.Errorf("batch: got %v, want a refusal of only the second event", err)
		}
		if parked, err := b.in.Delay(onBus("1"), time.Hour); parked || !consume.IsUncounted(err) {
			t.Errorf("delay: got %t and %v, want a refusal", parked, err)
		}

		// As after the redrive of a letter that a decoder could not read at first.
		stored := replayed(t, b, "kitchen", "3")
		mustExec(t, b.db, `UPDATE seambus_inbox SET event_id = '3' WHERE event_id = '1'`)
		if _, err := b.in.Middleware("kitchen")(b.effect(t))(stored); !consume.IsUncounted(err) {
			t.Errorf("replay: got %v, want a refusal", err)
		}
	})
}
