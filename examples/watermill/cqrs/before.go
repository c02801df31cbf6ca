package main

import (
	"context"
	"database/sql"
	"time"

	"github.com/IBM/sarama"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/message"
)

// RoomBooked is the service's event. Watermill names it "main.RoomBooked".
type RoomBooked struct {
	Room  string `json:"room"`
	Night int64  `json:"night"`
}

var marshaler = cqrs.JSONMarshaler{}

// heartbeat is short, so that the group notices a new replica soon.
const heartbeat = 300 * time.Millisecond

type execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// addGuest updates the read model. If it gets an event twice, it adds two rows.
func (r *replica) addGuest(ctx context.Context, db execer, e RoomBooked) error {
	_, err := db.ExecContext(ctx, `INSERT INTO guest_list VALUES (?, ?, ?, ?)`, e.Room, e.Night, r.name, r.step)
	return err
}

// startEventBus publishes with the room as the key.
func (r *replica) startEventBus(context.Context) error {
	byRoom := wmkafka.NewWithPartitioningMarshaler(func(_ string, msg *message.Message) (string, error) {
		return msg.Metadata.Get("room"), nil
	})
	publisher, err := wmkafka.NewPublisher(wmkafka.PublisherConfig{Brokers: r.brokers, Marshaler: byRoom}, nil)
	if err != nil {
		return err
	}
	r.stops = append(r.stops, publisher.Close)
	events, err := cqrs.NewEventBusWithConfig(publisher, cqrs.EventBusConfig{
		Marshaler:            marshaler,
		GeneratePublishTopic: func(cqrs.GenerateEventPublishTopicParams) (string, error) { return r.topic, nil },
		OnPublish: func(p cqrs.OnEventSendParams) error {
			p.Message.Metadata.Set("room", p.Event.(RoomBooked).Room)
			return nil
		},
	})
	r.book = func(ctx context.Context, e RoomBooked) error { return events.Publish(ctx, e) }
	return err
}

func (r *replica) startProcessor(ctx context.Context) error {
	return r.runProcessor(ctx, saramaConfig(), func(ctx context.Context, e *RoomBooked) error { return r.addGuest(ctx, r.db, *e) })
}

func saramaConfig() *sarama.Config {
	c := wmkafka.DefaultSaramaSubscriberConfig()
	c.Consumer.Offsets.Initial = sarama.OffsetOldest
	c.Consumer.Group.Heartbeat.Interval = heartbeat
	return c
}

// runProcessor runs a router with one handler of cqrs.
func (r *replica) runProcessor(
	ctx context.Context, c *sarama.Config, handle func(context.Context, *RoomBooked) error, middleware ...message.HandlerMiddleware,
) error {
	router, err := message.NewRouter(message.RouterConfig{}, nil)
	if err != nil {
		return err
	}
	processor, err := cqrs.NewEventProcessorWithConfig(router, cqrs.EventProcessorConfig{
		Marshaler:              marshaler,
		AckOnUnknownEvent:      true,
		GenerateSubscribeTopic: func(cqrs.EventProcessorGenerateSubscribeTopicParams) (string, error) { return r.topic, nil },
		SubscriberConstructor: func(cqrs.EventProcessorSubscriberConstructorParams) (message.Subscriber, error) {
			return wmkafka.NewSubscriber(wmkafka.SubscriberConfig{
				Brokers: r.brokers, ConsumerGroup: r.group, Unmarshaler: wmkafka.DefaultMarshaler{}, OverwriteSaramaConfig: c,
			}, nil)
		},
	})
	if err != nil {
		return err
	}
	handler, err := processor.AddHandler(cqrs.NewEventHandler("GuestList", handle))
	if err != nil {
		return err
	}
	handler.AddMiddleware(middleware...)
	r.background(ctx, router.Run)
	return nil
}
