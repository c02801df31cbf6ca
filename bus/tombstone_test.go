package bus_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// refusingDecoders fail on an empty payload, each in its own way. nil is the default decoder.
var refusingDecoders = map[string]event.Decoder{
	"no decoder": nil,
	"Confluent":  event.Confluent("stock.counted", nil),
	"error": func(msg *message.Message) (*event.Envelope, error) {
		if err := json.Unmarshal(msg.Payload, new(any)); err != nil {
			return nil, err
		}
		return event.FromMessage(msg)
	},
	"panic": func(msg *message.Message) (*event.Envelope, error) {
		_ = msg.Payload[0]
		return event.FromMessage(msg)
	},
	"no id": func(msg *message.Message) (*event.Envelope, error) {
		if len(msg.Payload) == 0 {
			return new(event.Envelope), nil
		}
		return event.FromMessage(msg)
	},
}

// afterTombstone sends a tombstone and then an event with the same key. It returns the calls of the
// handlers, and the errors of the dead letters.
func afterTombstone(t *testing.T, decoder event.Decoder, register func(*bus.Bus, *replica, ...bus.SubscribeOption)) (calls, dead string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var r replica
		k := bustest.New(t)
		if decoder == nil {
			register(k.Bus(), &r)
		} else {
			register(k.Bus(), &r, bus.WithDecoder(decoder))
		}
		k.Start()
		sendForeign(t, k, "1", "", "a", "")
		sendForeign(t, k, "2", "stock.counted", "a", `{"item":"a"}`)
		for _, e := range k.DeadLettered().All() {
			dead += e.Err.Error()
		}
		calls = strings.Join(r.notes(), " ")
	})
	return calls, dead
}

func handlingCounts(more ...bus.SubscribeOption) func(*bus.Bus, *replica, ...bus.SubscribeOption) {
	return func(b *bus.Bus, r *replica, opts ...bus.SubscribeOption) {
		count := func(context.Context, stockCounted) error { r.note("counted"); return nil }
		bus.Handle(b, event.NewTopic("stock", stockCounted{}), "g", count, append(opts, more...)...)
	}
}

func TestTombstoneHasAnUnknownType(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	onAny := func(b *bus.Bus, r *replica, opts ...bus.SubscribeOption) {
		handlingCounts(bus.OnAny(func(_ context.Context, e *event.Envelope) error {
			r.note(fmt.Sprintf("%q:%s", e.Type, e.PartitionKey))
			return nil
		}))(b, r, opts...)
	}
	for name, decoder := range refusingDecoders {
		if calls, dead := afterTombstone(t, decoder, handlingCounts()); calls != "" || !strings.Contains(dead, "tombstone, without a type or a payload: set ignore_unknown") {
			t.Errorf("%s, by default: calls %q, dead letters %q", name, calls, dead)
		}
		if calls, dead := afterTombstone(t, decoder, handlingCounts(bus.WithIgnoreUnknown())); calls != "counted" || dead != "" {
			t.Errorf("%s, with ignore_unknown: calls %q, dead letters %q", name, calls, dead)
		}
		if calls, dead := afterTombstone(t, decoder, onAny); calls != `"":a counted` || dead != "" {
			t.Errorf("%s, with OnAny: calls %q, dead letters %q", name, calls, dead)
		}
	}
}

func TestDecoderMayGiveATombstoneAType(t *testing.T) {
	t.Parallel()
	typing := func(msg *message.Message) (*event.Envelope, error) {
		return &event.Envelope{ID: msg.UUID, Type: "stock.counted", PartitionKey: "a", Data: []byte(`{"item":"a"}`)}, nil
	}
	if calls, dead := afterTombstone(t, typing, handlingCounts(bus.WithIgnoreUnknown())); calls != "counted counted" || dead != "" {
		t.Errorf("calls %q, dead letters %q", calls, dead)
	}
}

func TestWatcherWithIgnoreUnknownMissesNothingAtATombstone(t *testing.T) {
	t.Parallel()
	watching := func(b *bus.Bus, r *replica, opts ...bus.SubscribeOption) {
		opts = append(opts, bus.WithIgnoreUnknown(), bus.OnMissed(func(context.Context) { r.note("missed") }))
		bus.Watch(b, event.NewTopic("stock", stockCounted{}), func(context.Context, stockCounted) { r.note("counted") }, opts...)
	}
	for _, name := range []string{"no decoder", "error"} {
		if calls, dead := afterTombstone(t, refusingDecoders[name], watching); calls != "counted" || dead != "" {
			t.Errorf("%s: calls %q, dead letters %q", name, calls, dead)
		}
	}
}

func TestIgnoreUnknownDropsNoOtherMessageWithoutAType(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		onlyID := func(msg *message.Message) (*event.Envelope, error) { return &event.Envelope{ID: msg.UUID}, nil }
		handlingCounts(bus.WithIgnoreUnknown(), bus.WithDecoder(onlyID))(k.Bus(), new(replica))
		k.Start()
		sendForeign(t, k, "with a payload", "", "a", "{}")
		named := message.NewMessage("an empty event of cqrs", nil)
		named.Metadata["name"] = "stock.Counted"
		must(t, k.Transport().Publisher().Publish("stock", named))
		k.Settle()
		k.DeadLettered().Want(2)
	})
}
