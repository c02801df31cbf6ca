package rabbitmq

import (
	"errors"
	"strings"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
)

// wantResults publishes msgs, and compares the result of each.
func wantResults(t *testing.T, tr *rabbitTransport, msgs []*message.Message, wants ...error) error {
	t.Helper()
	err := tr.Publisher().Publish("orders", msgs...)
	failed := transport.Failed(err, len(msgs))
	for i, want := range wants {
		if !errors.Is(failed[i], want) {
			t.Fatalf("message %s: got %v, want %v", msgs[i].UUID, failed[i], want)
		}
	}
	return err
}

func TestMessageThatNoQueueTakesIsNotPublished(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	err := wantResults(t, tr, events("a1", "a2", "b1"), transport.ErrTopicUnavailable, transport.ErrSkipped, transport.ErrTopicUnavailable)
	says(t, err, "no queue is bound")
	m := join(t, tr)
	publish(t, tr, "a1")
	m.next("a1")
}

func TestMessageOfAnUnreadTopicNeedsNoQueue(t *testing.T) {
	t.Parallel()
	tr := wmtest.Open(t, settings(t), transport.Needs{Unread: []string{"orders"}}).(*rabbitTransport)
	publish(t, tr, "a1", "a2", "b1")
	if err := tr.Publisher().Publish("fines", events("a1")...); !errors.Is(err, errNoQueue) {
		t.Errorf("another topic: got %v, want %v", err, errNoQueue)
	}
	m := join(t, tr)
	publish(t, tr, "a3")
	m.next("a3")
}

func TestMissingExchangeStopsOnlyItsTopic(t *testing.T) {
	t.Parallel()
	s := settings(t)
	creating := open(t, s)
	m := join(t, creating)
	s.Create = false
	tr := open(t, s)
	err := tr.Publisher().Publish("payments", events("a1")...)
	if says(t, err, "does not exist", "seambus create"); !errors.Is(err, transport.ErrTopicUnavailable) || errors.Is(err, transport.ErrUnavailable) {
		t.Errorf("got %v, want only ErrTopicUnavailable", err)
	}
	publish(t, tr, "a1")
	m.next("a1")
	must(t, manage("DELETE", "exchanges/"+vhostPath+"/"+s.exchange("orders"), nil))
	says(t, wantResults(t, tr, events("a2"), transport.ErrTopicUnavailable), "no exchange")
}

// The queue would take the small a2 after it has rejected a1.
func TestNoMessageOvertakesARejectedOne(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	must(t, tr.ensureExchange(t.Context(), "orders"))
	must(t, tr.request(t.Context(), func(ch *amqp.Channel) error {
		name := tr.settings.queue("orders", "small")
		_, err := ch.QueueDeclare(name, true, false, false, false, amqp.Table{"x-max-length-bytes": 100, "x-overflow": "reject-publish"})
		return errors.Join(err, ch.QueueBind(name, "", tr.settings.exchange("orders"), false, nil))
	}))
	msgs := events("a1", "a2", "b1")
	msgs[0].Payload = make([]byte, 200)
	says(t, wantResults(t, tr, msgs, transport.ErrTopicUnavailable, transport.ErrSkipped, nil), "rejected")
}

func TestMessageThatWouldCloseTheConnectionIsRefusedAlone(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	join(t, tr)
	msgs := events("a1", "b1", "c1", "d1", "e1")
	msgs[0].Metadata["CC"] = "mail"
	msgs[1].Metadata[strings.Repeat("n", 256)] = ""
	msgs[2].Metadata["note"] = strings.Repeat("x", 131072)
	msgs[3].Metadata[uuidHeader] = "other"
	wantResults(t, tr, msgs, transport.ErrRefused, transport.ErrTooLarge, transport.ErrTooLarge, transport.ErrRefused, nil)
}

func TestBrokersOwnSizeLimitIsPermanent(t *testing.T) {
	t.Parallel()
	s := settings(t)
	s.MaxMessageBytes = 512 << 20
	tr := open(t, s)
	if isVersion3(tr) {
		t.Skip("the default limit of RabbitMQ 3 is 128 MiB")
	}
	join(t, tr)
	msgs := events("a1", "b1")
	msgs[0].Payload = make([]byte, 16<<20+1)
	wantResults(t, tr, msgs, transport.ErrTooLarge, transport.ErrTopicUnavailable)
	publish(t, tr, "b1")
}

func TestAlarmIsAnOutageAndConsumersGoOn(t *testing.T) {
	t.Parallel()
	s, p := behindProxy(t, settings(t), nil)
	tr := open(t, s)
	m := join(t, tr)
	publish(t, tr, "a1", "a2")
	end := p.raiseAlarm()
	defer end()
	for range 2 {
		err := wantResults(t, tr, events("b1", "b2"), transport.ErrUnavailable, transport.ErrSkipped)
		says(t, err, "alarm", `"low on memory\x1b[2J"`)
	}
	says(t, tr.Ping(t.Context()), "alarm")

	m.next("a1").Ack()
	must(t, m.Drain(t.Context()))
	m = join(t, tr)
	m.next("a2").Ack() // so the broker has taken the ack

	end()
	await.Success(t, "the end of the alarm", func() error { return tr.Ping(t.Context()) })
	publish(t, tr, "b1")
	m.next("b1")
}
