package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
)

// fill publishes messages without waiting between those of one key.
func fill(t *testing.T, tr *rabbitTransport, msgs []*message.Message) {
	t.Helper()
	must(t, tr.request(t.Context(), func(ch *amqp.Channel) (err error) {
		var last *amqp.DeferredConfirmation
		err = ch.Confirm(false)
		for i := 0; i < len(msgs) && err == nil; i++ {
			last, err = ch.PublishWithDeferredConfirm(tr.settings.exchange("orders"), "", false, false, encode(msgs[i]))
		}
		if err == nil && !last.Wait() {
			err = errNacked
		}
		return err
	}))
}

// numbered returns the events first to last of each key.
func numbered(keys string, first, last int) (msgs []*message.Message) {
	for n := first; n <= last; n++ {
		for _, key := range keys {
			msgs = append(msgs, events(fmt.Sprintf("%c%d", key, n))...)
		}
	}
	return msgs
}

// With its default delivery limit, RabbitMQ 4 deletes both messages at the 21st restart.
func TestRestartsOfAConsumerDeleteNoWaitingMessage(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	must(t, join(t, tr).Close())
	publish(t, tr, "a1", "a2")
	for range 25 {
		m := join(t, tr)
		m.next("a1")
		must(t, m.Close())
	}
	m := join(t, tr)
	first := m.next("a1")
	if d, _ := transport.FromContext(first.Context()); d.Deliveries != 26 || first.Metadata[deliveryCount] != "" {
		t.Errorf("delivery %d has metadata %v, want number 26 without the broker's header", d.Deliveries, first.Metadata)
	}
	first.Ack()
	m.next("a2")
}

func TestStandbyContinuesExactlyWhereAStoppedMemberHasEnded(t *testing.T) {
	t.Parallel()
	const keys, each, stops = "abcdefghijklmnopqrstuvwxyz", 60, 4
	tr := open(t, settings(t))
	active := join(t, tr)
	fill(t, tr, numbered(keys, 1, each)) // more than the prefetch
	done := make(map[byte]int)
	take := func(m *member) *message.Message {
		msg := m.next("")
		if done[msg.UUID[0]]++; msg.UUID[1:] != strconv.Itoa(done[msg.UUID[0]]) {
			t.Fatalf("got %s, want number %d", msg.UUID, done[msg.UUID[0]])
		}
		return msg
	}
	for range stops {
		standby := join(t, tr)
		for range len(keys) * each / stops {
			take(active).Ack()
		}
		must(t, active.Drain(t.Context()))
		must(t, active.Close())
		active = standby
	}
}

// With a plain close of the channel, hundreds of these messages come again in most runs.
func TestBurstOfAcksBeforeAStopIsNotDeliveredAgain(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	sub, err := tr.Subscriber(transport.SubscriberConfig{Group: "billing", Concurrency: prefetch})
	must(t, err)
	messages, err := sub.Subscribe(t.Context(), "orders")
	must(t, err)
	msgs := make([]*message.Message, prefetch)
	for i := range msgs {
		msgs[i] = message.NewMessage(strconv.Itoa(i), nil)
	}
	fill(t, tr, msgs)
	for i := range msgs {
		msgs[i] = await.Receive(t, "a message", messages)
	}
	for _, msg := range msgs {
		msg.Ack()
	}
	must(t, sub.Drain(t.Context()))
	publish(t, tr, "a1")
	join(t, tr).next("a1")
}

// The publisher goes on with what has failed, as a relay does. Copies are allowed.
func TestOrderPerKeySurvivesEverything(t *testing.T) {
	t.Parallel()
	const keys = "abcdefghijklmnop"
	each := testlevel.Size(30, 30, 600)
	s, p := behindProxy(t, settings(t), nil)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()

	var mu sync.Mutex
	done, handled, deliveries := make(map[byte]int), 0, 0
	handle := func(msg *message.Message) {
		mu.Lock()
		defer mu.Unlock()
		key := msg.UUID[0]
		n, _ := strconv.Atoi(msg.UUID[1:])
		if deliveries++; n > done[key]+1 {
			t.Errorf("%s came after number %d", msg.UUID, done[key])
		}
		if deliveries%13 == 0 {
			msg.Nack()
			return
		}
		if n > done[key] {
			done[key] = n
			if handled++; handled%70 == 0 {
				p.setDown(false)
			}
		}
		msg.Ack()
	}
	members := []*member{join(t, open(t, s)), join(t, open(t, s)), join(t, open(t, s))}
	for _, m := range members {
		running.Go(func() {
			defer context.AfterFunc(ctx, func() { m.Close() })()
			for msg := range m.messages {
				handle(msg)
			}
		})
	}
	publisher := open(t, s).Publisher()
	for i, half := range [][]*message.Message{numbered(keys, 1, each/2), numbered(keys, each/2+1, each)} {
		await.Success(t, "all are published", func() error {
			err := publisher.Publish("orders", half...)
			failed, all := transport.Failed(err, len(half)), half
			half = nil
			for i, msg := range all {
				if transport.Permanent(failed[i]) {
					t.Fatal(failed[i])
				} else if failed[i] != nil {
					half = append(half, msg)
				}
			}
			return err
		})
		must(t, members[i].Close())
	}
	await.That(t, "all are handled", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return handled == len(keys)*each || t.Failed()
	})
}

func TestFailingKeyThatFillsThePrefetchIsReported(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	m := join(t, tr)
	fill(t, tr, append(numbered("a", 1, 1000), events("b1")...))
	n := sourcesOf(tr, "")[0].session.Load()
	await.Success(t, "the member has exactly 1,000, like those of every other release", func() error {
		q, err := tr.findQueue(t.Context(), tr.settings.queue("orders", "billing"))
		if held := n.lanes.Len(); held != 1000 || q.Messages != 1 {
			return errors.Join(fmt.Errorf("it has %d, and the queue %d", held, q.Messages), err)
		}
		return nil
	})
	m.next("a1").Nack()
	again := m.next("a1")
	if !n.full.Load() {
		t.Error("the full prefetch was not reported")
	}
	if d, _ := transport.FromContext(again.Context()); !d.Full {
		t.Error("the delivery does not say that the prefetch is full")
	}
	again.Ack()
	if got := m.next("").UUID + m.next("").UUID; got != "a2b1" && got != "b1a2" {
		t.Errorf("got %s, want a2 and b1", got)
	}
	await.That(t, "the report ends", func() bool { return !n.full.Load() })
}

func TestDeletedQueueIsALossAndIsCreatedAgain(t *testing.T) {
	t.Parallel()
	tr := open(t, settings(t))
	m := join(t, tr)
	publish(t, tr, "a1")
	held := m.next("a1")
	must(t, manage("DELETE", "queues/"+vhostPath+"/"+tr.settings.queue("orders", "billing"), nil))
	await.Receive(t, "the end of the handler's context", held.Context().Done())
	await.That(t, "an incident", func() bool { return len(tr.Incidents()) > 0 })
	if incident := tr.Incidents()[0]; incident.Kind != transport.Loss || !errors.Is(context.Cause(held.Context()), transport.ErrLeaseLost) {
		t.Errorf("got %v and %v, want a loss and ErrLeaseLost", incident, context.Cause(held.Context()))
	}
	await.Success(t, "the new queue", func() error { return tr.Publisher().Publish("orders", events("a2")...) })
	m.next("a2")
}

func TestMemberAndPublisherMoveToAnotherServer(t *testing.T) {
	t.Parallel()
	direct := settings(t)
	s, first := behindProxy(t, direct, nil)
	s.Servers = append(s.Servers, direct.Servers...)
	tr := open(t, s)
	m := join(t, tr)
	publish(t, tr, "a1")
	m.next("a1")
	first.setDown(true)
	m.next("a1").Ack()
	await.Success(t, "the publish", func() error { return tr.Publisher().Publish("orders", events("a2")...) })
	m.next("a2")
	must(t, tr.Ping(t.Context()))
}
