package delivery_test

import (
	"context"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/delivery"
)

// laneSource is a minimal source. A real one fills its lanes from the broker, and reports acks to it.
type laneSource struct{ lanes *partition.Lanes[string] }

func (s laneSource) Next(ctx context.Context) (delivery.Claim, error) {
	taken, err := s.lanes.Take(ctx)
	if err != nil {
		return nil, err
	}
	return laneClaim{taken}, nil
}

func (laneSource) Flush(context.Context) error { return nil }
func (laneSource) Leave()                      {}
func (laneSource) Crash()                      {}

type laneClaim struct{ taken *partition.Taken[string] }

func (c laneClaim) Message(d *transport.Delivery) *message.Message {
	d.Key, d.Partition = c.taken.Key, -1
	return message.NewMessage(c.taken.Item, nil)
}

func (laneClaim) Begin() bool                { return true }
func (c laneClaim) Ack()                     { c.taken.Done() }
func (c laneClaim) Nack(delay time.Duration) { c.taken.Retry(delay) }
func (c laneClaim) Return(error)             { c.taken.Retry(0) }

// The engine turns a source into a subscriber.
func ExampleNew() {
	open := func(ctx context.Context, _ *delivery.Subscription) (delivery.Source, error) {
		lanes := partition.NewLanes[string](partition.LanesConfig{})
		for _, id := range []string{"placed", "paid"} {
			if err := lanes.Add(ctx, "41", id); err != nil {
				return nil, err
			}
		}
		return laneSource{lanes}, nil
	}
	engine := delivery.New("example", open, nil)
	defer engine.Close()

	sub, err := engine.Subscriber(transport.SubscriberConfig{Group: "billing"})
	if err != nil {
		panic(err)
	}
	messages, err := sub.Subscribe(context.Background(), "orders")
	if err != nil {
		panic(err)
	}
	for range 2 {
		msg := <-messages
		fmt.Println(msg.UUID)
		msg.Ack()
	}
	// Output:
	// placed
	// paid
}
