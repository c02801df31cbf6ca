package avroevent_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/avroevent"
	"github.com/seambus/seambus/internal/private"
)

// framed returns a payload in Confluent's wire format. In Avro, "\x027" is the string "7" and "\x64" is the number 50.
func framed(id int, body string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), body...)
}

// receive decodes a message without headers, as Confluent's serializers send it.
func receive(topic *event.Topic, payload []byte) (event.Event, error) {
	msg := message.NewMessage("1", payload)
	msg.Metadata.Set("ce_id", "1")
	env, err := private.Of(topic).Decoder(topic, nil)(msg)
	if err != nil {
		return nil, err
	}
	return topic.Decode(env)
}

func TestWritersSchemaIsResolvedAgainstTheReaders(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	topic, err := avroevent.Consumer(t.Context(), f.stack, bothTypes)
	check(t, err)
	same := f.register(t, "placed", OrderPlaced{}.AvroSchema())
	f.register(t, "canceled", orderCanceled{}.AvroSchema())
	evolved := f.register(t, "evolved", recordSchema("old.OrderPlaced", `{"name": "cents", "type": "int"}, {"name": "note", "type": "string"}, `+orderID))
	union := f.register(t, "union", `["shop.OrderPlaced", "shop.OrderCanceled"]`,
		sr.SchemaReference{Name: "shop.OrderPlaced", Subject: "placed", Version: 1}, sr.SchemaReference{Name: "shop.OrderCanceled", Subject: "canceled", Version: 1})

	for round := range 2 {
		for _, c := range []struct {
			payload []byte
			want    event.Event
		}{
			{framed(same, "\x027\x64"), OrderPlaced{"7", 50}},
			{framed(evolved, "\x64\x04hi\x027"), OrderPlaced{"7", 50}},
			{framed(union, "\x00\x027\x64"), OrderPlaced{"7", 50}},
			{framed(union, "\x02\x027"), orderCanceled{"7"}},
		} {
			if got, err := receive(topic, c.payload); err != nil || got != c.want {
				t.Errorf("round %d: % x is %v (%v), want %v", round, c.payload, got, err, c.want)
			}
		}
		f.Close() // the second round uses the cache
	}
}

func TestInvalidPayloadsAreContractBreaks(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	topic, err := avroevent.Consumer(t.Context(), f.stack, Orders)
	check(t, err)
	id := f.register(t, "placed", OrderPlaced{}.AvroSchema())
	jsonID, _, err := f.RegisterSchema("json", sr.Schema{Schema: "{}", Type: sr.TypeJSON})
	check(t, err)
	for want, payload := range map[string][]byte{
		`ends within field "order_id"`: framed(id, "\x7esecret"),
		"1 bytes follow":               framed(id, "\x027\x64\x00"),
		"schema 999":                   framed(999, "\x027"),
		"not Avro":                     framed(jsonID, "{}"),
		"cannot read":                  framed(f.register(t, "fewer", recordSchema("shop.OrderPlaced", orderID)), "\x027"),
		`"shop.Refund"`:                framed(f.register(t, "refund", recordSchema("shop.Refund", orderID)), "\x027"),
		"does not select":              framed(f.register(t, "union", "["+OrderPlaced{}.AvroSchema()+"]"), "\x02\x027\x64"),
		"names no event type":          []byte(`{"order_id": "secret"}`),
		"is a tombstone":               nil,
	} {
		_, err := receive(topic, payload)
		if wantError(t, err, want); !errors.Is(err, event.ErrContract) || strings.Contains(err.Error(), "secret") {
			t.Errorf("% x: got %v, want a contract break that quotes no data", payload, err)
		}
	}
	_, err = topic.Decode(&event.Envelope{Type: "order.placed", Data: []byte("{}")})
	wantError(t, err, "not in Confluent's wire format")
}

func TestRegistryFailuresAreOutagesForConsumers(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	payload := framed(f.register(t, "orders-value", OrderPlaced{}.AvroSchema()), "\x027\x64")
	f.status.Store(http.StatusBadGateway)
	topic, err := avroevent.Consumer(t.Context(), f.stack, Orders)
	check(t, err)
	for _, status := range []int64{http.StatusBadGateway, http.StatusUnauthorized, http.StatusNotFound} {
		f.status.Store(status)
		_, headerless := receive(topic, payload)
		_, typed := topic.Decode(&event.Envelope{Type: "order.placed", Data: payload})
		for _, err := range []error{headerless, typed} {
			if !errors.Is(err, event.ErrUnavailable) || errors.Is(err, event.ErrPermanent) {
				t.Errorf("status %d: got %v, want an outage", status, err)
			}
		}
	}
	f.status.Store(0)
	before := f.requests.Load()
	for range 3 {
		_, err := receive(topic, payload)
		check(t, err)
	}
	if n := f.requests.Load() - before; n != 1 {
		t.Errorf("three events cost %d requests, want 1", n)
	}
}

func TestKitNeedsNoRegistry(t *testing.T) {
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		produced, err := avroevent.Producer(t.Context(), k.Stack(), Orders)
		check(t, err)
		consumed, err := avroevent.Consumer(t.Context(), k.Stack(), Orders)
		check(t, err)
		var got []OrderPlaced
		bus.Handle(k.Bus(), consumed, "billing", func(_ context.Context, e OrderPlaced) error {
			got = append(got, e)
			return nil
		})
		k.Start()
		k.Record(produced, OrderPlaced{"7", 50})
		k.Settle()
		if !slices.Contains(got, OrderPlaced{"7", 50}) {
			t.Errorf("the handler got %v", got)
		}
	}, bustest.WithConfig("testdata/seambus.yaml"))
}

func BenchmarkRoundTrip(b *testing.B) {
	avroTopic, err := avroevent.Producer(b.Context(), newFixture(b, "").stack, event.NewTopic("orders", basket{}).WithCodec(avroevent.Codec{}))
	check(b, err)
	for _, lines := range []int{1, 10_000} {
		e := basket{Lines: slices.Repeat([]OrderPlaced{{"order-1234", 1999}}, lines)}
		for name, topic := range map[string]*event.Topic{"avro": avroTopic, "json": event.NewTopic("orders", basket{})} {
			b.Run(fmt.Sprintf("%s/%d", name, lines), func(b *testing.B) {
				for b.Loop() {
					env, err := topic.Encode(b.Context(), e)
					check(b, err)
					_, err = topic.Decode(env)
					check(b, err)
				}
			})
		}
	}
}

type basket struct {
	Lines []OrderPlaced `avro:"lines"`
}

func (basket) EventType() string    { return "basket.saved" }
func (basket) PartitionKey() string { return "basket" }
func (basket) AvroSchema() string {
	return recordSchema("Basket", `{"name": "lines", "type": {"type": "array", "items": `+OrderPlaced{}.AvroSchema()+`}}`)
}
