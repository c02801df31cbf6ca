package main

import (
	"context"
	"database/sql"

	"github.com/IBM/sarama"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
)

// Step 1 adds the inbox. From now on a message that Kafka delivers again has no second effect.

func (r *replica) startProcessorWithInbox(ctx context.Context) error {
	in, err := inbox.New(r.db)
	if err != nil {
		return err
	}
	r.background(ctx, in.Run)

	// Members of a group need a common rebalance strategy, so offer two: "range" for the old replicas,
	// and "cooperative-sticky" for the bus that the third deployment introduces.
	c := saramaConfig()
	c.Version = sarama.V2_8_0_0
	c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{
		sarama.NewBalanceStrategyCooperativeSticky(), sarama.NewBalanceStrategyRange(),
	}
	handle := func(ctx context.Context, e *RoomBooked) error { return r.addGuest(ctx, inbox.Tx(ctx), *e) }
	// Store the IDs under the names that the bus will use, so that it recognizes duplicates.
	return r.runProcessor(ctx, c, handle, in.MiddlewareAs("bookings", "read-model"))
}

// Step 2 publishes through the outbox. The processors of cqrs read its events as before.

// EventType returns the event's name in Seambus.
func (RoomBooked) EventType() string { return "room.booked" }

// PartitionKey returns the key that the messages have always had.
func (e RoomBooked) PartitionKey() string { return e.Room }

var bookings = event.NewTopic("bookings", RoomBooked{}).WithCQRS(marshaler)

// openKafka returns the native transport with the service's old names. A configuration file has the
// same keys: topics, groups and partitioner.
func (r *replica) openKafka(ctx context.Context) (transport.Transport, error) {
	s := kafka.Driver().(*kafka.Settings)
	s.Brokers = r.brokers
	s.Topics = map[string]string{"bookings": r.topic}
	s.Groups = map[string]string{"read-model": r.group}
	s.Partitioner = "sarama" // each room stays in its partition
	broker, err := s.Open(ctx, transport.Needs{})
	if err != nil {
		return nil, err
	}
	r.stops = append(r.stops, broker.Close)
	return broker, nil
}

func (r *replica) startOutbox(ctx context.Context) error {
	broker, err := r.openKafka(ctx)
	if err != nil {
		return err
	}
	box, err := outbox.New(r.db, broker)
	if err != nil {
		return err
	}
	r.background(ctx, box.Run)
	r.book = func(ctx context.Context, e RoomBooked) error {
		return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, bookings, e) })
	}
	return nil
}

// Step 3 replaces the router. The bus joins the same consumer group, and continues at its offsets.

func (r *replica) startBus(ctx context.Context) error {
	broker, err := r.openKafka(ctx)
	if err != nil {
		return err
	}
	in, err := inbox.New(r.db)
	if err != nil {
		return err
	}
	b, err := bus.New(broker, bus.WithInbox(in))
	if err != nil {
		return err
	}
	bus.Handle(b, bookings, "read-model", func(ctx context.Context, e RoomBooked) error {
		return r.addGuest(ctx, inbox.Tx(ctx), e)
	})
	r.background(ctx, b.Run)
	return nil
}
