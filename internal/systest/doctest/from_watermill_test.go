package doctest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	wmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/transport"
)

// markReady is the handler of a Watermill router. It gets bytes, and decodes and stores them
// itself.
func (k *Kitchen) markReady(msg *message.Message) error {
	var body struct {
		OrderID int64 `json:"orderId"`
	}
	if err := json.Unmarshal(msg.Payload, &body); err != nil {
		return err // tried again until the poison queue takes it
	}
	_, err := k.db.ExecContext(msg.Context(), `UPDATE orders SET status = 'ready', calls = calls + 1 WHERE id = ?`, body.OrderID)
	return err
}

func (k *Kitchen) router(pub message.Publisher, sub message.Subscriber) (*message.Router, error) {
	router, err := message.NewRouter(message.RouterConfig{}, nil)
	if err != nil {
		return nil, err
	}
	poison, err := wmiddleware.PoisonQueue(pub, "orders_poison")
	if err != nil {
		return nil, err
	}
	router.AddMiddleware(poison, wmiddleware.Retry{MaxRetries: 3, InitialInterval: 100 * time.Millisecond}.Middleware,
		wmiddleware.Timeout(5*time.Second), wmiddleware.Recoverer)
	router.AddConsumerHandler("mark-ready", "orders", sub, k.markReady)
	return router, nil
}

// OrderReady is the message that the old handler decoded, now as a Go type.
type OrderReady struct {
	OrderID int64 `json:"orderId"`
}

func (OrderReady) EventType() string      { return "order.ready" }
func (e OrderReady) PartitionKey() string { return strconv.FormatInt(e.OrderID, 10) }

// Orders lists every event type that may be on the topic. An event of another type becomes a dead
// letter.
var Orders = event.NewTopic("orders", OrderReady{})

// OnReady is the handler after the move. The update and the event's id commit together, so a
// repeated delivery does nothing.
func (k *Kitchen) OnReady(ctx context.Context, e OrderReady) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `UPDATE orders SET status = 'ready', calls = calls + 1 WHERE id = ?`, e.OrderID)
	return err
}

func (k *Kitchen) bus(t transport.Transport, in *inbox.Inbox) (*bus.Bus, error) {
	b, err := bus.New(t, bus.WithInbox(in))
	if err != nil {
		return nil, err
	}
	bus.Handle(b, Orders, "kitchen", k.OnReady,
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 4, InitialDelay: 100 * time.Millisecond}),
		bus.WithTimeout(5*time.Second),
		bus.WithDecoder(fromPlain))
	return b, nil
}

// fromPlain also reads messages of producers that have not moved yet: JSON without CloudEvents
// attributes. Remove it when the last producer has moved.
func fromPlain(msg *message.Message) (*event.Envelope, error) {
	if msg.Metadata.Get(event.MetaSpecVersion) != "" {
		return event.FromMessage(msg)
	}
	var body OrderReady
	if err := json.Unmarshal(msg.Payload, &body); err != nil {
		return nil, fmt.Errorf("order: %w", err)
	}
	return &event.Envelope{
		ID: msg.UUID, Type: body.EventType(), PartitionKey: body.PartitionKey(),
		ContentType: "application/json", Data: msg.Payload,
	}, nil
}
