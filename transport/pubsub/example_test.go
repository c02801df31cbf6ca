package pubsub_test

import (
	"context"
	"fmt"
	"log"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport/pubsub"
)

type MealReady struct {
	Table string `json:"table"`
}

func (MealReady) EventType() string      { return "meal.ready" }
func (e MealReady) PartitionKey() string { return e.Table }

var meals = event.NewTopic("meals", MealReady{})

func ExampleNew() {
	channel := gochannel.NewGoChannel(gochannel.Config{}, nil)
	t, err := pubsub.New(pubsub.Config{
		Publisher: channel,
		// On a broker, call its NewSubscriber here, with the group and the logger.
		Subscriber: func(string, watermill.LoggerAdapter) (message.Subscriber, error) { return channel, nil },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer t.Close()
	b, err := bus.New(t)
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	bus.Handle(b, meals, "waiters", func(_ context.Context, e MealReady) error {
		fmt.Println("serve table", e.Table)
		stop()
		return nil
	}, bus.WithAnyOrder())
	go func() {
		<-b.Ready()
		if err := b.Publish(context.Background(), meals, MealReady{Table: "4"}); err != nil {
			log.Fatal(err)
		}
	}()
	if err := b.Run(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: serve table 4
}
