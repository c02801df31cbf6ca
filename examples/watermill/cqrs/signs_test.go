package main

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/message"
	wmiddleware "github.com/ThreeDotsLabs/watermill/message/router/middleware"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/kafka"
	"github.com/seambus/seambus/transport/memory"
)

// These tests show that a move from Watermill changes nothing without a sign.

func decorated[T any](m cqrs.CommandEventMarshaler, room func(T) string) cqrs.CommandEventMarshaler {
	return cqrs.CommandEventMarshalerDecorator{CommandEventMarshaler: m, DecorateFunc: func(e any, msg *message.Message) error {
		msg.Metadata.Set("room", room(e.(T)))
		return nil
	}}
}

func TestFollowUpEventHasTheHeadersThatWatermillWouldGiveIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := decorated(cqrs.JSONMarshaler{}, (*RoomBooked).PartitionKey)
		first, second := event.NewTopic("first", RoomBooked{}).WithCQRS(m), event.NewTopic("second", RoomBooked{}).WithCQRS(m)
		k, got := bustest.New(t), make(chan map[string]string, 1)
		bus.Handle(k.Bus(), first, "hotel", func(ctx context.Context, e RoomBooked) error {
			return k.Outbox().Record(ctx, inbox.Tx(ctx), second, e)
		})
		bus.Handle(k.Bus(), second, "next", func(ctx context.Context, _ RoomBooked) error {
			env, _ := event.FromContext(ctx)
			got <- env.Metadata
			return nil
		})
		k.Start()
		msg, err := m.Marshal(&RoomBooked{Room: "101"})
		must(t, err)
		wmiddleware.SetCorrelationID("request-42", msg)
		must(t, k.Transport().Publisher().Publish("first", msg))
		headers := await.Receive(t, "the follow-up event", got)
		if headers[wmiddleware.CorrelationIDMetadataKey] != "request-42" || headers["room"] != "101" {
			t.Errorf("the follow-up event has the headers %v", headers)
		}
	})
}

func TestDecoratorGetsTheFormThatItExpectsOrTheLogSaysWhyNot(t *testing.T) {
	log, json := doctest.Log(t), event.NewTopic("rooms", RoomBooked{})
	proto := event.NewTopic("rooms", RoomCleaned{}).WithCodec(protoevent.Codec{})
	for _, c := range []struct {
		topic *event.Topic
		event event.Event
		room  string
	}{
		{json.WithCQRS(decorated(cqrs.JSONMarshaler{}, RoomBooked.PartitionKey)), RoomBooked{Room: "1"}, "1"},
		{proto.WithCQRS(decorated(cqrs.ProtoMarshaler{}, (*wrapperspb.StringValue).GetValue)), RoomCleaned{wrapperspb.String("2")}, "2"},
		{json.WithCQRS(decorated(cqrs.JSONMarshaler{}, RoomCleaned.PartitionKey)), RoomBooked{Room: "3"}, ""},
		{json.WithCQRS(cqrs.CommandEventMarshalerDecorator{CommandEventMarshaler: cqrs.JSONMarshaler{}, DecorateFunc: func(_ any, msg *message.Message) error {
			msg.Metadata.Set("room", "compressed")
			msg.Payload = []byte{0x1f, 0x8b}
			return nil
		}}), RoomBooked{Room: "4"}, ""},
	} {
		for range 2 {
			env, err := c.topic.Encode(t.Context(), c.event)
			must(t, err)
			if env.Metadata["room"] != c.room || env.Metadata["name"] == "" {
				t.Errorf("%v has the headers %v, want the room %q", c.event, env.Metadata, c.room)
			}
		}
	}
	if n := strings.Count(log.String(), "without the headers"); n != 2 {
		t.Errorf("the log has %d warnings, want one for each of two topics:\n%s", n, log)
	}
}

func TestBusWarnsOnceOfMessagesWithoutAKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		log, m := new(await.Buffer), cqrs.JSONMarshaler{}
		rooms := event.NewTopic("rooms", RoomBooked{}).WithCQRS(m)
		k := bustest.New(t, bustest.WithBus(bus.WithLogger(slog.New(slog.NewTextHandler(log, nil)))))
		ignore := func(context.Context, RoomBooked) error { return nil }
		bus.Handle(k.Bus(), rooms, "ordered", ignore)
		bus.Handle(k.Bus(), rooms, "unordered", ignore, bus.WithAnyOrder())
		k.Start()
		for want, key := range []string{"101", ""} {
			for range 2 {
				msg, err := m.Marshal(RoomBooked{Room: "101"})
				must(t, err)
				msg.Metadata[event.MetaPartitionKey] = key
				must(t, k.Transport().Publisher().Publish("rooms", msg))
			}
			k.Settle()
			if n := strings.Count(log.String(), "has no key"); n != want {
				t.Fatalf("after the key %q the log has %d warnings, want %d:\n%s", key, n, want, log)
			}
		}
	})
}

func TestEachStartOfARouterWarnsOfAHandlerWithItsOwnIDs(t *testing.T) {
	log, db := doctest.Log(t), dialecttest.SQLite(t).Open(t)
	db.SetMaxOpenConns(1)
	for start := 1; start <= 2; start++ {
		runTwoHandlers(t, db)
		if n := strings.Count(log.String(), "shares another handler's queue"); n != start {
			t.Fatalf("after start %d the log has %d warnings:\n%s", start, n, log)
		}
	}
}

// runTwoHandlers gives one message to both handlers of a router whose inbox has no logger.
func runTwoHandlers(t *testing.T, db *sql.DB) {
	in, err := inbox.New(db)
	must(t, err)
	broker, handled := memory.New(), make(chan string, 2)
	defer broker.Close()
	router, err := message.NewRouter(message.RouterConfig{}, nil)
	must(t, err)
	router.AddMiddleware(in.Middleware("kitchen"))
	for _, name := range []string{"one", "two"} {
		sub, err := broker.Subscriber(transport.SubscriberConfig{Group: name})
		must(t, err)
		router.AddConsumerHandler(name, "orders", sub, func(*message.Message) error {
			handled <- name
			return nil
		})
	}
	ended := make(chan error, 1)
	go func() { ended <- router.Run(t.Context()) }()
	await.Receive(t, "the router's start", router.Running())
	must(t, broker.Publisher().Publish("orders", message.NewMessage(event.NewID(), nil)))
	await.Receive(t, "the first handler", handled)
	await.Receive(t, "the second handler", handled)
	must(t, router.Close())
	must(t, <-ended)
}

func TestListedNamesWithoutThePrefixAreAWarning(t *testing.T) {
	t.Parallel()
	const file = "version: 1\ntransport:\n  kafka: {brokers: [\"k1:9092\"], topics: {orders: shop.orders, own: staging-own}, groups: {billing: Billing}}\n"
	for variable, want := range map[string]string{"STAGE=production": "", "SEAMBUS_TRANSPORT_KAFKA_PREFIX=staging-": `["Billing" "shop.orders"]`} {
		cfg, err := config.Parse("seambus.yaml", []byte(file), config.WithDrivers(kafka.Driver), config.WithEnvironment([]string{variable}))
		must(t, err)
		if got := cfg.Warnings(); want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0].Text, want)) {
			t.Errorf("with %s the warnings are %v, want the names %s", variable, got, want)
		}
	}
}
