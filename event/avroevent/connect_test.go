package avroevent_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/avroevent"
	"github.com/seambus/seambus/rpc"
	"github.com/seambus/seambus/transport/memory"
)

// fixture is a service whose config file names a fake registry.
type fixture struct {
	*srfake.Registry

	stack    *config.Stack
	requests atomic.Int64
	status   atomic.Int64 // if set, the registry answers every request with it
}

func newFixture(tb testing.TB, settings string) *fixture {
	tb.Helper()
	f := &fixture{Registry: srfake.New()}
	tb.Cleanup(f.Close)
	f.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		f.requests.Add(1)
		status := int(f.status.Load())
		if status != 0 {
			http.Error(w, fmt.Sprintf(`{"error_code": %d, "message": %q}`, status, http.StatusText(status)), status)
		}
		return status != 0
	})
	text := fmt.Appendf(nil, `{version: 1, transport: memory, inbox: none, schema_registry: {url: %q, topics: [orders], %s}}`, f.URL(), settings)
	cfg, err := config.Parse("seambus.yaml", text, config.WithDrivers(memory.Driver), config.WithLogger(slog.New(slog.DiscardHandler)))
	check(tb, err)
	f.stack, err = config.Open(tb.Context(), cfg)
	check(tb, err)
	tb.Cleanup(func() { check(tb, f.stack.Close()) })
	return f
}

func (f *fixture) register(tb testing.TB, subject, schema string, refs ...sr.SchemaReference) int {
	tb.Helper()
	id, _, err := f.RegisterSchema(subject, sr.Schema{Schema: schema, References: refs})
	check(tb, err)
	return id
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("got the error %v, want one with %q", err, part)
		}
	}
}

func recordSchema(name, fields string) string {
	return fmt.Sprintf(`{"type": "record", "name": %q, "fields": [%s]}`, name, fields)
}

const orderID, cents = `{"name": "order_id", "type": "string"}`, `{"name": "cents", "type": "long"}`

type orderCanceled struct {
	OrderID string `avro:"order_id"`
}

func (orderCanceled) EventType() string      { return "order.canceled" }
func (e orderCanceled) PartitionKey() string { return e.OrderID }
func (orderCanceled) AvroSchema() string     { return recordSchema("shop.OrderCanceled", orderID) }

var bothTypes = event.NewTopic("orders", OrderPlaced{}, orderCanceled{}).WithCodec(avroevent.Codec{})

type withoutSchema struct{}

func (withoutSchema) EventType() string    { return "no.schema" }
func (withoutSchema) PartitionKey() string { return "" }

type mismatched struct {
	orderCanceled

	Lines []*struct {
		SKU     string `avro:"sku"`
		Note    string
		Ignored string `avro:"-"`
	} `avro:"lines"`
}

func (mismatched) AvroSchema() string {
	line := recordSchema("Line", `{"name": "sku", "type": "string"}, `+cents)
	return recordSchema("Mismatched", orderID+`, {"name": "lines", "type": {"type": "array", "items": ["null", `+line+`]}}`)
}

func TestMistakesFailAtStartup(t *testing.T) {
	t.Parallel()
	avroTopic := func(name string, e event.Event) *event.Topic {
		return event.NewTopic(name, e).WithCodec(avroevent.Codec{})
	}
	for name, c := range map[string]struct {
		consumes   bool
		topic      *event.Topic
		settings   string
		registered string
		status     int64
		want       []string
	}{
		"the registry rejects the schema": {topic: Orders, status: http.StatusConflict, want: []string{"OrderPlaced", `subject "orders-value"`, "Conflict"}},
		"wrong password of a producer":    {topic: Orders, status: http.StatusUnauthorized, want: []string{"Unauthorized"}},
		"wrong password of a consumer":    {consumes: true, topic: Orders, status: http.StatusUnauthorized, want: []string{"Unauthorized"}},
		"wrong path":                      {consumes: true, topic: Orders, status: http.StatusNotFound, want: []string{"Not Found"}},
		"unregistered schema":             {topic: Orders, settings: "register: false", want: []string{"register the schema"}},
		"two types under one subject":     {topic: bothTypes, want: []string{`"{topic}-{record}"`}},
		"topic is not in the file":        {topic: avroTopic("refunds", OrderPlaced{}), want: []string{"refunds", "schema_registry.topics"}},
		"topic is not declared as Avro":   {topic: event.NewTopic("orders", OrderPlaced{}), want: []string{"WithCodec(avroevent.Codec{})"}},
		"no schema":                       {topic: avroTopic("orders", withoutSchema{}), want: []string{"withoutSchema has no schema"}},
		"reply topic": {
			topic: event.NewTopic("orders", withoutSchema{}, rpc.Error{}).WithCodec(avroevent.Codec{}),
			want:  []string{"reply topic cannot use Avro", "remove WithCodec", "schema_registry.topics"},
		},
		"fields differ": {
			topic: avroTopic("orders", mismatched{}),
			want:  []string{"AvroSchema: the struct lacks the field lines.cents", "`; the schema lacks the field lines.Note"},
		},
		"the writer lacks a required field": {
			consumes: true, topic: Orders, registered: recordSchema("shop.OrderPlaced", orderID),
			want: []string{"cannot read the latest schema", "cents"},
		},
		"the record has another name": {
			consumes: true, topic: Orders, registered: recordSchema("shop.Order", orderID+","+cents),
			want: []string{"only the records shop.Order"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, c.settings)
			if c.registered != "" {
				f.register(t, "orders-value", c.registered)
			}
			f.status.Store(c.status)
			connect := avroevent.Producer
			if c.consumes {
				connect = avroevent.Consumer
			}
			_, err := connect(t.Context(), f.stack, c.topic)
			wantError(t, err, c.want...)
		})
	}
}

func TestConsumerChecksOnlyTheLatestVersionOfItsOwnRecord(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	f.register(t, "orders-value", recordSchema("shop.OrderPlaced", orderID))
	f.register(t, "orders-value", OrderPlaced{}.AvroSchema())
	f.register(t, "orders-value", orderCanceled{}.AvroSchema())
	orders, err := avroevent.Consumer(t.Context(), f.stack, Orders)
	check(t, err)
	_, err = orders.Encode(t.Context(), OrderPlaced{})
	wantError(t, err, "call avroevent.Producer")
}

func TestProducerUsesASchemaThatItMayNotRegister(t *testing.T) {
	t.Parallel()
	f := newFixture(t, `register: false, subject: "prod.{topic}-{record}"`)
	f.register(t, "other", orderCanceled{}.AvroSchema())
	id := f.register(t, "prod.orders-shop.OrderPlaced", OrderPlaced{}.AvroSchema())
	orders, err := avroevent.Producer(t.Context(), f.stack, Orders)
	check(t, err)
	env, err := orders.Encode(t.Context(), OrderPlaced{OrderID: "7"})
	check(t, err)
	if int(env.Data[4]) != id {
		t.Errorf("the payload is % x, want the schema ID %d", env.Data, id)
	}
}

func TestProducerNeedsTheRegistryOnlyUntilItKnowsTheID(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	f.status.Store(http.StatusServiceUnavailable)
	orders, err := avroevent.Producer(t.Context(), f.stack, Orders)
	check(t, err)
	if _, err := orders.Encode(t.Context(), OrderPlaced{}); !errors.Is(err, event.ErrUnavailable) || errors.Is(err, event.ErrPermanent) {
		t.Errorf("got %v, want an outage", err)
	}
	f.status.Store(0)
	_, err = orders.Encode(t.Context(), OrderPlaced{})
	check(t, err)
	f.Close()
	_, err = orders.Encode(t.Context(), OrderPlaced{})
	check(t, err)
}

func TestTopicWithoutARegistryIsRefused(t *testing.T) {
	t.Parallel()
	f := newFixture(t, "")
	wantError(t, f.stack.Bus().Publish(t.Context(), Orders, OrderPlaced{}), "avroevent.Producer")
	bus.Handle(f.stack.Bus(), Orders, "billing", func(context.Context, OrderPlaced) error { return nil })
	wantError(t, f.stack.Run(t.Context()), "avroevent.Consumer")
}

func TestConfigRejectsCredentialsInTheURL(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{"registry:8081": "is not an HTTP URL", "https://shop:hunter2@registry": "schema_registry.password"} {
		_, err := config.Parse("seambus.yaml", fmt.Appendf(nil, `{version: 1, transport: memory, schema_registry: {url: %q, topics: [orders]}}`, url), config.WithDrivers(memory.Driver))
		if wantError(t, err, want); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the error shows the password: %v", err)
		}
	}
}
