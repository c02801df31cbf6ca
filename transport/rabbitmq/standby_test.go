package rabbitmq

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/standby"
	"github.com/seambus/seambus/internal/flow/stopping"
	"github.com/seambus/seambus/internal/flow/subscribing"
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
	msgs, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Standby: signal}), "orders")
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

// standbyMember is a member of the group g, whose standby a test sets. Its subscription is sticky.
type standbyMember struct {
	*standby.Signal
	source *source
	msgs   <-chan *message.Message
}

func joinWithSignal(t *testing.T, tr *rabbitTransport) standbyMember {
	t.Helper()
	signal := standby.NewSignal(100 * time.Millisecond)
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "g"})
	must(t, err)
	msgs, err := sub.Subscribe(subscribing.With(t.Context(), subscribing.Options{Standby: signal, Sticky: true}), "orders")
	must(t, err)
	return standbyMember{signal, sourcesOf(tr, "_g")[0], msgs}
}

// leave begins a standby, and returns the session when it has ended. It nacks what the member receives.
func (m standbyMember) leave(t *testing.T) *session {
	t.Helper()
	n := m.source.session.Load()
	m.Set(true)
	await.That(t, "the member leaves", func() bool {
		select {
		case msg := <-m.msgs:
			msg.Nack()
		default:
		}
		return n.ended.Load()
	})
	return n
}

// The process of the member with messages has the results of first steps.
func TestMemberThatHeldMessagesRejoinsFirst(t *testing.T) {
	t.Parallel()
	s := settings(t)
	tr := open(t, s)
	active, idle := joinWithSignal(t, tr), joinWithSignal(t, open(t, s))
	for range 2 {
		must(t, tr.Publisher().Publish("orders", message.NewMessage(event.NewID(), nil)))
		await.Receive(t, "the message", active.msgs).Nack()
		second := idle.leave(t)
		await.Work(3 * consumerCheck)
		first := active.leave(t)

		cured := time.Now()
		idle.Set(false)
		await.Work(3 * consumerCheck)
		if idle.source.session.Load() != second {
			await.NotEarly(t, "the return of the idle member", cured, time.Now(), 15*time.Second)
			t.Skip("the machine is too slow")
		}
		active.Set(false)
		await.Receive(t, "the active member rejoins", first.replaced)
		await.Receive(t, "the idle member rejoins", second.replaced)
		await.Receive(t, "the message again", active.msgs).Ack()
	}
}

func TestMemberRejoinsIfTheOneWithMessagesStaysAway(t *testing.T) {
	t.Parallel()
	s := settings(t)
	tr := open(t, s)
	active, idle := joinWithSignal(t, tr), joinWithSignal(t, open(t, s))
	must(t, tr.Publisher().Publish("orders", message.NewMessage(event.NewID(), nil)))
	await.Receive(t, "the message", active.msgs).Nack()
	idle.leave(t)
	await.Work(3 * consumerCheck)
	active.leave(t)
	idle.Set(false)
	await.Receive(t, "the message again", idle.msgs).Ack()
}

func TestOnlyAStickySubscriptionWaitsLongForAMemberThatHasDied(t *testing.T) {
	t.Parallel()
	for want, ctx := range map[time.Duration]context.Context{2 * time.Second: t.Context(), 15 * time.Second: subscribing.With(t.Context(), subscribing.Options{Sticky: true})} {
		tr := open(t, settings(t))
		sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "g"})
		must(t, err)
		_, err = sub.Subscribe(ctx, "orders")
		must(t, err)
		member := sourcesOf(tr, "_g")[0]
		must(t, tr.Close()) // so that it finds no consumer, without a connection
		synctest.Test(t, func(t *testing.T) {
			for range 2 {
				began := time.Now()
				member.awaitConsumer(t.Context())
				if got := time.Since(began); got != want {
					t.Errorf("the member has waited for %v, want %v", got, want)
				}
			}
		})
	}
}

func TestMemberOnStandbyKeepsItsQueueWhileACallRuns(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	m := joinWithSignal(t, tr)
	must(t, tr.Publisher().Publish("orders", message.NewMessage(event.NewID(), nil)))
	msg, n := await.Receive(t, "the message", m.msgs), m.source.session.Load()
	stopping.NoteFirstStep(msg.Context(), stopping.Calling)
	for range 2 {
		m.Set(true)
		await.Work(time.Second)
		if m.Set(false); n.leaving.Load() {
			t.Fatal("the member has begun its handover")
		}
	}
	m.Set(true)
	stopping.NoteFirstStep(msg.Context(), stopping.Called)
	await.That(t, "the member begins its handover", n.leaving.Load)
	msg.Nack()
}
