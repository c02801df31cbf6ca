package rpc_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/flow/follow"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// streaming is a transport that can be followed. Replies reach only its follower, as if the
// watchers' partition belonged to a killed replica.
type streaming struct {
	transport.Transport

	replies chan *message.Message
	follows atomic.Int32
}

func (s *streaming) Publisher() message.Publisher { return divert{s.Transport.Publisher(), s.replies} }

func (s *streaming) BeginWithNew(context.Context, string, string) (time.Time, error) {
	return time.Now(), nil
}

func (s *streaming) Follow(context.Context, string) (follow.Next, func(), error) {
	if s.follows.Add(1) == 1 {
		return nil, nil, errors.New("the broker is restarting")
	}
	return func(ctx context.Context) ([]*message.Message, bool, error) {
		select {
		case msg := <-s.replies:
			return []*message.Message{msg}, false, nil
		case <-ctx.Done():
			return nil, false, ctx.Err()
		}
	}, func() {}, nil
}

type divert struct {
	message.Publisher

	replies chan<- *message.Message
}

func (d divert) Publish(topic string, msgs ...*message.Message) error {
	if topic != answers.Name() {
		return d.Publisher.Publish(topic, msgs...)
	}
	d.replies <- msgs[0]
	return nil
}

func TestDirectReplyNeedsNeitherTheRelayNorTheWatcher(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t) // it is not started, so no relay runs
		b, err := bus.New(&streaming{Transport: k.Transport(), replies: make(chan *message.Message, 10)}, bus.WithInbox(k.Inbox()), bus.WithSource("shop"))
		must(t, err)
		must(t, method.Handle(b, k.Outbox(), "responder", echo))
		client := method.Client(b)
		k.Run(b.Run)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if got, err := client.Call(ctx, ask{Text: "hi"}); err != nil || got.Text != "hi" {
			t.Errorf("got %q, %v", got.Text, err)
		}
		k.Recorded().Topic("answers").Want(1)
		await.Virtual(time.Minute) // the outbox's check for a missing relay ends
	})
}

type oneKey struct{}

func (oneKey) Current(context.Context) (string, error)     { return "one", nil }
func (oneKey) Key(context.Context, string) ([]byte, error) { return make([]byte, 32), nil }

func TestDirectReplyIsEncryptedWithTheKeysOfTheOutbox(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		broker := &streaming{Transport: k.Transport(), replies: make(chan *message.Message, 10)}
		box, err := outbox.New(k.DB(), broker, outbox.WithEncryption(answers.Name(), oneKey{}))
		must(t, err)
		b, err := bus.New(broker, bus.WithInbox(k.Inbox()))
		must(t, err)
		must(t, method.Handle(b, box, "responder", echo))
		k.Run(b.Run)
		await.Virtual(time.Second)
		must(t, b.Publish(event.WithHeader(t.Context(), "rpc-id", "1"), asks, ask{Text: "top secret"}))
		if msg := <-broker.replies; strings.Contains(string(msg.Payload), "top secret") {
			t.Errorf("the broker has received %s", msg.Payload)
		}
		await.Virtual(time.Minute) // the outbox's check for a missing relay ends
	})
}

func BenchmarkCall(b *testing.B) {
	for _, size := range []int{100, 200_000} {
		b.Run(fmt.Sprint(size, " bytes"), func(b *testing.B) {
			k := bustest.New(b)
			must(b, method.Handle(k.Bus(), k.Outbox(), "responder", echo))
			client, request := method.Client(k.Bus()), ask{Text: strings.Repeat("x", size)}
			k.Start()
			b.ReportAllocs()
			for b.Loop() {
				_, err := client.Call(b.Context(), request)
				must(b, err)
			}
		})
	}
}
