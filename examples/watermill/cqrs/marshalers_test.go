package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/message"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

// RoomCleaned embeds the protobuf message that cqrs sends and handles.
type RoomCleaned struct{ *wrapperspb.StringValue }

func (RoomCleaned) EventType() string      { return "room.cleaned" }
func (e RoomCleaned) PartitionKey() string { return e.GetValue() }

func TestBothDirectionsInJSON(t *testing.T) {
	t.Parallel()
	for _, m := range []cqrs.JSONMarshaler{{}, {GenerateName: cqrs.StructName}} {
		topic := event.NewTopic("rooms", RoomBooked{}).WithCQRS(m)
		exchange(t, topic, m, RoomBooked{Room: "ours"}, &RoomBooked{Room: "theirs"}, (*RoomBooked).PartitionKey)
	}
}

func TestBothDirectionsInProtobuf(t *testing.T) {
	t.Parallel()
	m := cqrs.ProtoMarshaler{}
	topic := event.NewTopic("rooms", RoomCleaned{}).WithCodec(protoevent.Codec{}).WithCQRS(m)
	exchange(t, topic, m, RoomCleaned{wrapperspb.String("ours")}, wrapperspb.String("theirs"), (*wrapperspb.StringValue).GetValue)
}

// exchange publishes one event with a bus and one with cqrs. A handler on each side must get both.
func exchange[E event.Event, T any](t *testing.T, topic *event.Topic, m cqrs.CommandEventMarshaler, ours E, theirs *T, room func(*T) string) {
	r, got := new(replica), make(chan string, 4)
	broker, b := newBus(t, r)
	bus.Handle(b, topic, "new", func(_ context.Context, e E) error {
		got <- "bus got " + e.PartitionKey()
		return nil
	})
	router, err := message.NewRouter(message.RouterConfig{}, nil)
	must(t, err)
	processor, err := cqrs.NewEventProcessorWithConfig(router, cqrs.EventProcessorConfig{
		Marshaler:              m,
		AckOnUnknownEvent:      true,
		GenerateSubscribeTopic: func(cqrs.EventProcessorGenerateSubscribeTopicParams) (string, error) { return topic.Name(), nil },
		SubscriberConstructor: func(cqrs.EventProcessorSubscriberConstructorParams) (message.Subscriber, error) {
			return broker.Subscriber(transport.SubscriberConfig{Group: "old"})
		},
	})
	must(t, err)
	must(t, processor.AddHandlers(cqrs.NewEventHandler("old", func(_ context.Context, e *T) error {
		got <- "cqrs got " + room(e)
		return nil
	})))
	r.background(t.Context(), b.Run)
	r.background(t.Context(), router.Run)
	await.Receive(t, "the bus's start", b.Ready())
	await.Receive(t, "the router's start", router.Running())

	must(t, b.Publish(t.Context(), topic, ours))
	msg, err := m.Marshal(theirs)
	must(t, err)
	must(t, broker.Publisher().Publish(topic.Name(), msg))
	missing := map[string]bool{"bus got ours": true, "bus got theirs": true, "cqrs got ours": true, "cqrs got theirs": true}
	for len(missing) > 0 {
		delete(missing, await.Receive(t, fmt.Sprint(missing), got))
	}
}

func newBus(t *testing.T, r *replica) (transport.Transport, *bus.Bus) {
	broker := memory.New()
	r.stops = append(r.stops, broker.Close)
	t.Cleanup(func() { must(t, r.stop()) })
	b, err := bus.New(broker)
	must(t, err)
	return broker, b
}

func TestMessageThatTheTopicCannotNameIsAContractBreak(t *testing.T) {
	t.Parallel()
	msg, err := cqrs.JSONMarshaler{GenerateName: cqrs.StructName}.Marshal(RoomBooked{})
	must(t, err)
	env, err := event.FromMessage(msg)
	must(t, err)
	for want, topic := range map[string]*event.Topic{`"RoomBooked"`: bookings, "WithCQRS": event.NewTopic("rooms", RoomBooked{})} {
		if _, err := topic.Decode(env); !errors.Is(err, event.ErrContract) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a contract break with %s", err, want)
		}
	}
}

// otherHeader is a marshaler that would not find the name.
type otherHeader struct{ cqrs.JSONMarshaler }

func (otherHeader) NameFromMessage(msg *message.Message) string { return msg.Metadata.Get("type") }

func TestNamesThatCQRSWouldSkipAreRefused(t *testing.T) {
	t.Parallel()
	for want, m := range map[string]cqrs.CommandEventMarshaler{
		"is empty":           cqrs.JSONMarshaler{GenerateName: func(any) string { return "" }},
		"the same cqrs name": cqrs.JSONMarshaler{GenerateName: func(any) string { return "room" }},
		"does not read":      otherHeader{},
	} {
		func() {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got %s, want %q", got, want)
				}
			}()
			event.NewTopic("rooms", RoomBooked{}, RoomCleaned{}).WithCQRS(m)
		}()
	}
}
