package rabbitmq

import (
	"maps"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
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
	msg, earlier := decode(&amqp.Delivery{MessageId: "m1", Headers: amqp.Table{
		"number": int32(7), "flag": true, "bytes": []byte("b"), "x-death": []any{amqp.Table{}}, "void": nil, deliveryCount: int64(2),
	}})
	if want := (message.Metadata{"number": "7", "flag": "true", "bytes": "b"}); msg.UUID != "m1" || earlier != 2 || !maps.Equal(msg.Metadata, want) {
		t.Errorf("got %s %v after %d deliveries", msg.UUID, msg.Metadata, earlier)
	}
	if msg, _ = decode(&amqp.Delivery{MessageId: "m1", Headers: amqp.Table{event.MetaID: "e1"}}); msg.UUID != "e1" {
		t.Errorf("got id %q, want that of the event", msg.UUID)
	}
	one, _ := decode(&amqp.Delivery{})
	if two, _ := decode(&amqp.Delivery{}); one.UUID == "" || one.UUID == two.UUID {
		t.Errorf("two messages without ids have got %q and %q", one.UUID, two.UUID)
	}
}
