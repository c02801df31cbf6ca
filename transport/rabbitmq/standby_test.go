package rabbitmq

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/standbytest"
)

func TestOthersTakeOverFromAMemberOnStandby(t *testing.T) {
	t.Parallel()
	standbytest.OthersTakeOver(t, standbyBroker(t))
}

func TestMessagesAreReturnedOnceIfAllMembersAreOnStandby(t *testing.T) {
	t.Parallel()
	standbytest.NothingMoves(t, standbyBroker(t))
}

func standbyBroker(t *testing.T) standbytest.Broker {
	t.Helper()
	s := settings(t)
	return standbytest.Broker{Topic: "orders", Open: func() transport.Transport { return open(t, s) }}
}

// An inbox would make a dead letter of its second delivery.
func TestMemberOnStandbyKeepsAMessageWithoutAnID(t *testing.T) {
	t.Parallel()
	const handOverAfter = 100 * time.Millisecond
	tr, signal := open(t, settings(t)), standby.NewSignal(handOverAfter)
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "g"})
	must(t, err)
	msgs, err := sub.Subscribe(standby.With(t.Context(), signal), "orders")
	must(t, err)
	must(t, tr.request(t.Context(), func(ch *amqp.Channel) error {
		return ch.PublishWithContext(t.Context(), tr.settings.exchange("orders"), "", false, false, amqp.Publishing{Body: []byte("{}")})
	}))
	msg := await.Receive(t, "the message", msgs)
	n := sourcesOf(tr, "_g")[0].session.Load()
	signal.Set(true)
	if await.Work(10 * handOverAfter); n.leaving.Load() {
		t.Error("the member has left")
	}
	msg.Ack()
	await.That(t, "the member leaves", n.ended.Load)
}

// The process of the active member has the results of first steps.
func TestMemberThatWasNotActiveComesBackLater(t *testing.T) {
	t.Parallel()
	tr, signal := open(t, settings(t)), standby.NewSignal(time.Hour)
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "g"})
	must(t, err)
	_, err = sub.Subscribe(standby.With(t.Context(), signal), "orders")
	must(t, err)
	n := sourcesOf(tr, "_g")[0].session.Load()
	signal.Set(true)
	await.That(t, "the member leaves", n.ended.Load)
	cured := time.Now()
	signal.Set(false)
	await.Receive(t, "the member comes back", n.replaced)
	await.NotEarly(t, "the return", cured, time.Now(), 2*time.Second)
}
