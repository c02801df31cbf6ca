package transport_test

import (
	"context"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// A nacked message is redelivered before later messages with the same key. Programs normally leave
// subscribing and acknowledging to a bus.
func Example() {
	var broker transport.Transport = memory.New()
	defer broker.Close()
	sub, err := broker.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		panic(err)
	}
	messages, err := sub.Subscribe(context.Background(), "orders")
	if err != nil {
		panic(err)
	}
	for _, id := range []string{"placed", "paid"} {
		msg := message.NewMessage(id, nil)
		msg.Metadata[event.MetaPartitionKey] = "41"
		if err := broker.Publisher().Publish("orders", msg); err != nil {
			panic(err)
		}
	}

	for i := range 3 {
		msg := <-messages
		d, _ := transport.FromContext(msg.Context())
		fmt.Println(msg.UUID, "delivery", d.Deliveries)
		if i == 0 {
			msg.Nack()
		} else {
			msg.Ack()
		}
	}
	// Output:
	// placed delivery 1
	// placed delivery 2
	// paid delivery 1
}
