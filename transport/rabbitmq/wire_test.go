package rabbitmq

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
)

func TestMessagesAreExchangedWithWatermillAMQP(t *testing.T) {
	t.Parallel()
	s := settings(t)
	config := wmamqp.NewDurablePubSubConfig(server().String()+vhostPath, wmamqp.GenerateQueueNameTopicNameWithSuffix("legacy"))
	theirSubscriber, err := wmamqp.NewSubscriber(config, watermill.NopLogger{})
	must(t, err)
	defer theirSubscriber.Close()
	theirs, err := theirSubscriber.Subscribe(t.Context(), s.exchange("orders"))
	must(t, err)
	theirPublisher, err := wmamqp.NewPublisher(config, watermill.NopLogger{})
	must(t, err)
	defer theirPublisher.Close()
	tr := open(t, s)
	ours := join(t, tr).messages

	sent := events("a1", "a2")
	for i, send := range []func() error{
		func() error { return tr.Publisher().Publish("orders", sent[0]) },
		func() error { return theirPublisher.Publish(s.exchange("orders"), sent[1]) },
	} {
		sent[i].Metadata["note"] = "zażółć\ngęślą"
		must(t, send())
		for _, messages := range []<-chan *message.Message{ours, theirs} {
			got := await.Receive(t, "message "+sent[i].UUID, messages)
			if got.Ack(); !got.Equals(sent[i]) {
				t.Errorf("got %s %v %q, want %s %v", got.UUID, got.Metadata, got.Payload, sent[i].UUID, sent[i].Metadata)
			}
		}
	}
}

func TestMessageOfAnyOtherProgramIsDelivered(t *testing.T) {
	t.Parallel()
	it := decode(&amqp.Delivery{MessageId: "m1", Headers: amqp.Table{
		"number": int32(7), "flag": true, "bytes": []byte("b"), "x-death": []any{amqp.Table{"count": int64(1)}}, "void": nil, deliveryCount: int64(2),
		"price": amqp.Decimal{Scale: 2, Value: -1250},
	}})
	want := message.Metadata{"number": "7", "flag": "true", "bytes": "b", "x-death": `[{"count":1}]`, "price": "-12.50", "amqp_message_id": "m1"}
	if it.msg.UUID != "m1" || it.deliveries != 2 || !maps.Equal(it.msg.Metadata, want) {
		t.Errorf("got %s %v after %d deliveries", it.msg.UUID, it.msg.Metadata, it.deliveries)
	}
	if it = decode(&amqp.Delivery{MessageId: "m1", Headers: amqp.Table{event.MetaID: "e1"}}); it.msg.UUID != "e1" {
		t.Errorf("got id %q, want that of the event", it.msg.UUID)
	}
	if one, two := decode(&amqp.Delivery{}).msg, decode(&amqp.Delivery{}).msg; one.UUID == "" || one.UUID == two.UUID {
		t.Errorf("two messages without ids have got %q and %q", one.UUID, two.UUID)
	}
}

func TestDeliverySaysWhetherTheIDMayHaveChanged(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		received        amqp.Delivery
		random, changed bool
	}{
		"first delivery":        {amqp.Delivery{}, true, false},
		"redelivery":            {amqp.Delivery{Redelivered: true}, true, true},
		"redelivery with an id": {amqp.Delivery{Redelivered: true, MessageId: "m1"}, false, false},
	} {
		c := claim{Taken: &partition.Taken[*item]{Item: decode(&test.received)}, session: &session{lanes: partition.NewLanes[*item](partition.LanesConfig{})}}
		for range 2 { // a retry in the process keeps the id
			var d transport.Delivery
			if c.Message(&d); d.RandomID != test.random || d.IDChanged != test.changed {
				t.Errorf("%s: RandomID is %t and IDChanged %t", name, d.RandomID, d.IDChanged)
			}
		}
	}
}

func TestPropertiesBecomeMetadata(t *testing.T) {
	t.Parallel()
	got := decode(&amqp.Delivery{
		Exchange: "orders", RoutingKey: "shop.placed", Type: "Placed", MessageId: "m1", CorrelationId: "r9", ContentType: "text/plain",
		ContentEncoding: "gzip", ReplyTo: "answers", Expiration: "60000", UserId: "shop", AppId: "property", Priority: 3,
		Timestamp: time.Unix(1_700_000_000, 0), Headers: amqp.Table{"amqp_app_id": "header"},
	}).msg.Metadata
	want := message.Metadata{
		"amqp_exchange": "orders", "amqp_routing_key": "shop.placed", "amqp_type": "Placed", "amqp_message_id": "m1", "amqp_correlation_id": "r9",
		"amqp_content_type": "text/plain", "amqp_content_encoding": "gzip", "amqp_reply_to": "answers", "amqp_expiration": "60000",
		"amqp_user_id": "shop", "amqp_app_id": "header", "amqp_priority": "3", "amqp_timestamp": "2023-11-14T22:13:20Z",
	}
	if !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestOwnMessageGetsNoMoreMetadata(t *testing.T) {
	t.Parallel()
	sent := events("a1")[0]
	encoded := encode(sent)
	headers := encoded.Headers
	headers["x-death"] = []any{amqp.Table{}}
	d := &amqp.Delivery{Exchange: "orders", Headers: headers, AppId: encoded.AppId, Timestamp: encoded.Timestamp, MessageId: encoded.MessageId, ContentType: "text/plain"}
	if got := decode(d).msg; !maps.Equal(got.Metadata, sent.Metadata) {
		t.Errorf("got %v, want %v", got.Metadata, sent.Metadata)
	}
}

func TestIDAndContentTypeArePropertiesIfTheyFit(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("x", 255)
	for value, want := range map[string]string{longest: longest, longest + "x": ""} {
		got := encode(&message.Message{UUID: value, Metadata: message.Metadata{"content-type": value}})
		if got.MessageId != want || got.ContentType != want {
			t.Errorf("%d bytes: the properties have %d and %d, want %d", len(value), len(got.MessageId), len(got.ContentType), len(want))
		}
	}
}

func TestOnlyOwnMessageSaysWhenItWasPublished(t *testing.T) {
	t.Parallel()
	sent := encode(events("a1")[0])
	for app, known := range map[string]bool{sent.AppId: true, "erp": false} {
		it := decode(&amqp.Delivery{Headers: sent.Headers, AppId: app, Timestamp: sent.Timestamp})
		if it.published.IsZero() == known {
			t.Errorf("the message of %s was published at %v", app, it.published)
		}
	}
}
