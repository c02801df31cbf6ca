package rabbitmq

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/released"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// releasedHost is the file of internal/systest/released/write/rabbitmq.go.
type releasedHost struct {
	Exchanges []struct {
		Name, Type        string
		Durable, Internal bool
		AutoDelete        bool `json:"auto_delete"`
		Arguments         amqp.Table
	}
	Queues []struct {
		Name       string
		Durable    bool
		AutoDelete bool `json:"auto_delete"`
		Arguments  amqp.Table
		Waiting    []amqp.Publishing
	}
	Bindings []struct {
		Source, Destination string
		RoutingKey          string `json:"routing_key"`
		Arguments           amqp.Table
	}
}

func TestReleasedQueuesAreReadAndTakeNewMessages(t *testing.T) {
	t.Parallel()
	released.Each(t, "rabbitmq.json", func(t *testing.T, path string) {
		s := settings(t)
		s.Create = false // a changed name must fail
		text, err := os.ReadFile(path)
		must(t, err)
		var stored struct {
			Events, Letters []*event.Envelope
			Host            releasedHost
		}
		must(t, json.Unmarshal([]byte(strings.ReplaceAll(string(text), `"shop-`, `"`+s.Prefix)), &stored))
		conn, err := amqp.DialConfig(server().String(), amqp.Config{Vhost: vhost})
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		ch, err := conn.Channel()
		must(t, err)
		stored.Host.restore(t, ch)

		const kept, read = "orders_billing_dead", "orders_mail_dead"
		needs := transport.Needs{
			Subscriptions: []transport.Subscription{{Topic: "orders", Group: "billing"}, {Topic: "orders", Group: "mail"}, {Topic: read, Group: "ops"}},
			Publishes:     []string{"orders"},
			DeadLetters:   []string{kept, read},
			Found:         func(string) {},
			Changed:       func(what string) { t.Errorf("this version has %s", what) },
		}
		tr := wmtest.Open(t, s, needs)
		fresh := *stored.Events[0]
		fresh.ID = "fresh"
		want := map[string][]*event.Envelope{"orders": stored.Events, kept: stored.Letters, read: stored.Letters}
		for topic := range want {
			must(t, tr.Publisher().Publish(topic, fresh.Message()))
			want[topic] = append([]*event.Envelope{&fresh}, want[topic]...)
		}
		for _, of := range needs.Subscriptions {
			sub, err := tr.Subscriber(transport.SubscriberConfig{Group: of.Group})
			must(t, err)
			messages, err := sub.Subscribe(t.Context(), of.Topic)
			must(t, err)
			released.Receive(t, want[of.Topic], messages)
		}
		released.Receive(t, want[kept], decodeQueue(t, ch, s.Prefix+kept))
		must(t, s.CreateMissing(t.Context(), needs))
	})
}

// restore declares everything again, and puts each message into its queue.
func (h *releasedHost) restore(t *testing.T, ch *amqp.Channel) {
	t.Helper()
	must(t, ch.Confirm(false))
	for _, e := range h.Exchanges {
		must(t, ch.ExchangeDeclare(e.Name, e.Type, e.Durable, e.AutoDelete, e.Internal, false, e.Arguments))
	}
	for _, q := range h.Queues {
		for name, value := range q.Arguments {
			if n, ok := value.(float64); ok { // JSON has no integers
				q.Arguments[name] = int32(n)
			}
		}
		_, err := ch.QueueDeclare(q.Name, q.Durable, q.AutoDelete, false, false, q.Arguments)
		must(t, err)
		for i := range q.Waiting {
			confirm, err := ch.PublishWithDeferredConfirm("", q.Name, false, false, q.Waiting[i])
			must(t, err)
			if !confirm.Wait() {
				t.Fatalf("queue %s has refused a message", q.Name)
			}
		}
	}
	for _, b := range h.Bindings {
		must(t, ch.QueueBind(b.Destination, b.RoutingKey, b.Source, false, b.Arguments))
	}
}

// decodeQueue reads a queue that belongs to no group.
func decodeQueue(t *testing.T, ch *amqp.Channel, name string) <-chan *message.Message {
	t.Helper()
	deliveries, err := ch.Consume(name, "", true, false, false, false, nil)
	must(t, err)
	messages := make(chan *message.Message)
	go func() {
		for d := range deliveries {
			msg := decode(&d).msg
			select {
			case messages <- msg.Copy():
			case <-t.Context().Done():
			}
		}
	}()
	return messages
}
