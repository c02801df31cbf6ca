package protoevent_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/event/protoevent"
)

type noted struct{ *wrapperspb.StringValue }

func (noted) EventType() string      { return "order.noted" }
func (e noted) PartitionKey() string { return e.GetValue() }

type placed struct {
	Order string `json:"order"`
}

func (placed) EventType() string      { return "order.placed" }
func (e placed) PartitionKey() string { return e.Order }

var orders = event.NewTopic("orders", noted{}, placed{}).WithCodec(protoevent.Codec{})

func TestProtobufAndJSONShareATopic(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		event       event.Event
		contentType string
	}{
		{noted{wrapperspb.String("41")}, "application/protobuf"},
		{placed{"41"}, "application/json"},
	} {
		env, err := orders.Encode(t.Context(), tc.event)
		if err != nil {
			t.Fatal(err)
		}
		if env.ContentType != tc.contentType || env.PartitionKey != "41" {
			t.Errorf("%T: content type %q, key %q", tc.event, env.ContentType, env.PartitionKey)
		}
		got, err := orders.Decode(env)
		if err != nil {
			t.Fatal(err)
		}
		if got.PartitionKey() != "41" || got.EventType() != tc.event.EventType() {
			t.Errorf("%T came back as %#v", tc.event, got)
		}
	}
}

// retold embeds another event, which embeds the message.
type retold struct{ noted }

func (retold) EventType() string { return "order.retold" }

func TestMessageInAnEmbeddedStruct(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("orders", retold{}).WithCodec(protoevent.Codec{})
	env, err := topic.Encode(t.Context(), retold{noted{wrapperspb.String("41")}})
	if err != nil {
		t.Fatal(err)
	}
	got, err := topic.Decode(env)
	if err != nil {
		t.Fatal(err)
	}
	if env.ContentType != "application/protobuf" || got.PartitionKey() != "41" {
		t.Errorf("content type %q, decoded %v", env.ContentType, got)
	}
}

// The first release had no codec for protobuf, so programs sent such messages as JSON. They still
// work, and get a warning.
func TestMessageWithoutACodecIsJSONWithAWarning(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("orders", placed{}, noted{})
	if got := topic.Warnings(); len(got) != 1 || !strings.Contains(got[0], "noted is a protobuf message") {
		t.Errorf("warnings %q", got)
	}
	if env, err := topic.Encode(t.Context(), noted{wrapperspb.String("41")}); err != nil || env.ContentType != "application/json" {
		t.Errorf("%v, %v; want an event in JSON", env, err)
	}
	for name, codec := range map[string]event.Codec{"protobuf": protoevent.Codec{}, "JSON": event.JSON{}} {
		if got := topic.WithCodec(codec).Warnings(); len(got) != 0 {
			t.Errorf("with a codec for %s: %q", name, got)
		}
	}
}

func TestEventsWithoutAProtobufMessageAreRefused(t *testing.T) {
	t.Parallel()
	if _, err := orders.Encode(t.Context(), noted{}); err == nil || !strings.Contains(err.Error(), "is nil") {
		t.Errorf("an event without its message: %v", err)
	}
	if _, err := (protoevent.Codec{}).Marshal(placed{}); err == nil {
		t.Error("an event in JSON is marshalled as protobuf")
	}
	if err := (protoevent.Codec{}).Unmarshal(nil, &placed{}); err == nil {
		t.Error("an event in JSON is decoded as protobuf")
	}
	env := &event.Envelope{ID: "1", Type: "order.noted", ContentType: "application/protobuf", Data: []byte{0xff}}
	if _, err := orders.Decode(env); err == nil {
		t.Error("bytes that are not protobuf are decoded")
	}
}

type dueInJSON struct {
	Order string `json:"order"`
}

func (dueInJSON) EventType() string      { return "due" }
func (e dueInJSON) PartitionKey() string { return e.Order }

type dueInProtobuf struct{ *wrapperspb.StringValue }

func (dueInProtobuf) EventType() string      { return "due" }
func (dueInProtobuf) SchemaVersion() string  { return "2" }
func (e dueInProtobuf) PartitionKey() string { return e.GetValue() }

// The first deployment of a move to Protobuf still records the old type, in JSON.
func TestOldTypeOfAnUpgradeKeepsItsCodec(t *testing.T) {
	t.Parallel()
	topic := event.NewTopic("dues", dueInProtobuf{}).WithCodec(protoevent.Codec{}).WithUpgrades(
		event.Upgrade(func(old dueInJSON) dueInProtobuf { return dueInProtobuf{wrapperspb.String(old.Order)} }))
	env, err := topic.Encode(t.Context(), dueInJSON{"41"})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := topic.Decode(env); err != nil || env.ContentType != "application/json" || got.PartitionKey() != "41" {
		t.Errorf("got %v and %v from %q", got, err, env.ContentType)
	}
}
