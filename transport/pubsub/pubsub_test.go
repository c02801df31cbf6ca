package pubsub_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/internal/wmtest"
	"github.com/seambus/seambus/transport/pubsub"
)

type publishFunc func(msgs ...*message.Message) error

func (f publishFunc) Publish(_ string, msgs ...*message.Message) error { return f(msgs...) }
func (publishFunc) Close() error                                       { return nil }

// fake is a subscriber whose messages come from the test.
type fake struct {
	out    chan *message.Message
	log    watermill.LoggerAdapter
	closed atomic.Bool
}

func (f *fake) Subscribe(context.Context, string) (<-chan *message.Message, error) { return f.out, nil }
func (f *fake) Close() error                                                       { f.closed.Store(true); return nil }

func (f *fake) send(id string) (*message.Message, context.CancelFunc) {
	msg := wmtest.Event(id)
	ctx, cancel := context.WithCancel(context.Background())
	msg.SetContext(ctx)
	f.out <- msg
	return msg, cancel
}

func open(t *testing.T, cfg pubsub.Config) *pubsub.Transport {
	tr, err := pubsub.New(cfg)
	wmtest.Must(t, err)
	t.Cleanup(func() { wmtest.Must(t, tr.Close()) })
	return tr
}

func onFakes(t *testing.T) (*pubsub.Transport, <-chan *fake) {
	fakes := make(chan *fake, 2)
	return open(t, pubsub.Config{
		Publisher: publishFunc(func(...*message.Message) error { return nil }),
		Subscriber: func(_ string, log watermill.LoggerAdapter) (message.Subscriber, error) {
			f := &fake{out: make(chan *message.Message), log: log}
			fakes <- f
			return f, nil
		},
	}), fakes
}

func wantState(t *testing.T, msg *message.Message, want string) {
	t.Helper()
	synctest.Wait()
	got := "open"
	select {
	case <-msg.Acked():
		got = "acked"
	case <-msg.Nacked():
		got = "nacked"
	default:
	}
	if got != want {
		t.Fatalf("%s is %s, want %s", msg.UUID, got, want)
	}
}

func TestBusGetsNoPromiseOfOrderByDefault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, _ := onFakes(t)
		b, err := bus.New(tr)
		wmtest.Must(t, err)
		bus.Handle(b, meals, "waiters", func(context.Context, MealReady) error { return nil })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wmtest.Says(t, b.Run(ctx), "does not preserve ordering", "bus.WithAnyOrder")
	})
}

func TestPubSubGetsAcksOnlyForHandledMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, fakes := onFakes(t)
		sub, messages := wmtest.Join(t, tr)
		f := <-fakes
		a1, _ := f.send("a1")
		a2, _ := f.send("a2")
		a3, _ := f.send("a3")
		failed := wmtest.Next(t, messages, "a1")
		failed.Payload[0] = '!'
		failed.Nack()
		wantState(t, a1, "open")
		again := wmtest.Next(t, messages, "a1")
		if string(again.Payload) != `"a1"` {
			t.Errorf("the second attempt got %s", again.Payload)
		}
		again.Ack()
		wantState(t, a1, "acked")
		late := wmtest.Next(t, messages, "a2")
		wmtest.Must(t, sub.Close())
		late.Ack()
		wantState(t, a2, "open")
		wantState(t, a3, "open")
	})
}

func TestMessageThatThePubSubGivesUpLosesItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, fakes := onFakes(t)
		_, messages := wmtest.Join(t, tr)
		f := <-fakes
		a1, giveUp := f.send("a1")
		running := wmtest.Next(t, messages, "a1")
		giveUp()
		synctest.Wait()
		if cause := context.Cause(running.Context()); !errors.Is(cause, transport.ErrLeaseLost) {
			t.Fatalf("the cause is %v", cause)
		}
		running.Ack()
		wantState(t, a1, "nacked")
		f.send("a2")
		wmtest.Next(t, messages, "a2")
	})
}

func TestDrainLetsThePubSubSendItsLastAck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, fakes := onFakes(t)
		sub, messages := wmtest.Join(t, tr)
		f := <-fakes
		_, sent := f.send("a1")
		wmtest.Next(t, messages, "a1").Ack()
		go sub.Drain(t.Context())
		if synctest.Wait(); f.closed.Load() {
			t.Error("closed before the ack was sent")
		}
		sent()
		if synctest.Wait(); !f.closed.Load() {
			t.Error("not closed after the ack was sent")
		}
	})
}

func TestEndedSubscriptionStartsAgainAndErrorsBecomeAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr, fakes := onFakes(t)
		_, messages := wmtest.Join(t, tr)
		first := <-fakes
		close(first.out)
		second := <-fakes
		for range 40 {
			second.log.With(nil).Error("cannot read", errors.New("denied"), nil)
			await.Virtual(time.Second)
		}
		if all := tr.Incidents(); len(all) != 1 || !strings.Contains(all[0].Error(), "cannot read: denied") || !first.closed.Load() {
			t.Errorf("incidents %v, first subscriber closed: %t", all, first.closed.Load())
		}
		second.send("a1")
		wmtest.Next(t, messages, "a1")
		if all := tr.Incidents(); len(all) > 0 {
			t.Errorf("incidents after a message: %v", all)
		}
	})
}

func TestGoChannelSettlesOnlyWhatWasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		channel := gochannel.NewGoChannel(gochannel.Config{PreserveContext: true}, nil)
		tr := open(t, pubsub.Config{Publisher: channel, Subscriber: func(string, watermill.LoggerAdapter) (message.Subscriber, error) { return channel, nil }})
		if tr.Capabilities().Durable {
			t.Error("a GoChannel is durable")
		}
		settled := make(chan string, 3)
		publish := func(id string) {
			msg := wmtest.Event(id)
			ctx, cancel := context.WithCancel(transport.OnSettled(t.Context(), func() { settled <- id }))
			defer cancel()
			msg.SetContext(ctx)
			wmtest.Must(t, tr.Publisher().Publish(wmtest.Topic, msg))
		}
		sub, messages := wmtest.Join(t, tr)
		publish("a1")
		wmtest.Next(t, messages, "a1").Ack()
		publish("a2")
		wmtest.Next(t, messages, "a2")
		wmtest.Must(t, sub.Close())
		synctest.Wait()
		publish("a3") // the channel is still open, and drops the message
		if synctest.Wait(); len(settled) != 1 || <-settled != "a1" {
			t.Error("want only a1 settled")
		}
	})
}

func TestGoChannelRefusesAnOutboxEventThatNoGroupWouldGet(t *testing.T) {
	t.Parallel()
	for _, unread := range []string{"other", wmtest.Topic} {
		tr := open(t, pubsub.Config{Publisher: gochannel.NewGoChannel(gochannel.Config{}, nil), Unread: []string{unread}})
		msg, settled := wmtest.Event("a1"), false
		msg.SetContext(transport.OnSettled(t.Context(), func() { settled = true }))
		err := tr.Publisher().Publish(wmtest.Topic, msg)
		if waits := unread != wmtest.Topic; errors.Is(err, transport.ErrTopicUnavailable) != waits || settled == waits {
			t.Errorf("%s is unread: got %v, and settled is %t", unread, err, settled)
		}
	}
}

// The outbox's transport would know no group, so no row would be published.
func TestBusRefusesAnOutboxOnAnotherPubSubOfThisProcess(t *testing.T) {
	t.Parallel()
	db := dialecttest.SQLite(t).Open(t)
	for _, inProcess := range []bool{false, true} {
		cfg := pubsub.Config{Publisher: publishFunc(func(...*message.Message) error { return nil }), InProcess: inProcess}
		own := open(t, cfg)
		box, err := outbox.New(db, own)
		wmtest.Must(t, err)
		_, err = bus.New(own, bus.WithOutbox(box))
		wmtest.Must(t, err)
		if _, err = bus.New(open(t, cfg), bus.WithOutbox(box)); errors.Is(err, bus.ErrConfig) != inProcess {
			t.Errorf("InProcess is %t: %v", inProcess, err)
		}
	}
}

func TestPublishEndsWithItsContextAndSurvivesAPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hangs := make(chan struct{})
		pub := open(t, pubsub.Config{Publisher: publishFunc(func(...*message.Message) error { <-hangs; panic("boom") })}).Publisher()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		msg := wmtest.Event("a1")
		msg.SetContext(ctx)
		wmtest.Says(t, pub.Publish(wmtest.Topic, msg), "deadline exceeded")
		close(hangs)
		wmtest.Says(t, pub.Publish(wmtest.Topic, wmtest.Event("a1")), "panicked: boom")
	})
}

func TestMissingPartsAreNamed(t *testing.T) {
	_, err := pubsub.New(pubsub.Config{Publisher: (*gochannel.GoChannel)(nil)})
	wmtest.Says(t, err, "Publisher is nil")
	_, err = open(t, pubsub.Config{Publisher: gochannel.NewGoChannel(gochannel.Config{}, nil)}).Subscriber(transport.SubscriberConfig{Group: "g"})
	wmtest.Says(t, err, "set Subscriber")
}
