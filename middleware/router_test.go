package middleware_test

import (
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/middleware"
)

// shaky is a publisher whose first call fails.
type shaky struct{ calls atomic.Int64 }

func (p *shaky) Publish(string, ...*message.Message) error {
	if p.calls.Add(1) == 1 {
		return errBoom
	}
	return nil
}

func (*shaky) Close() error { return nil }

func TestDedupInARouterLosesNeitherAHandlersMessageNorAReturnedOne(t *testing.T) {
	t.Parallel()
	pubSub := gochannel.NewGoChannel(gochannel.Config{BlockPublishUntilSubscriberAck: true}, nil)
	router, err := message.NewRouter(message.RouterConfig{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	router.AddMiddleware(middleware.Attempts(middleware.NewMemoryAttempts()), middleware.Dedup(middleware.NewMemoryDedup(0, 0)))
	meals := new(shaky)
	router.AddHandler("cook", "orders", pubSub, "meals", meals, message.PassthroughHandler)
	var billed atomic.Int64
	router.AddConsumerHandler("bill", "orders", pubSub, func(*message.Message) error {
		billed.Add(1)
		return nil
	})
	ended := make(chan error, 1)
	go func() { ended <- router.Run(t.Context()) }()
	t.Cleanup(func() { await.Receive(t, "the router's end", ended) })
	await.Receive(t, "the router's start", router.Running())

	for range 2 {
		if err := pubSub.Publish("orders", newMessage("e1")); err != nil {
			t.Fatal(err)
		}
	}
	if meals.calls.Load() != 2 || billed.Load() != 1 {
		t.Errorf("%d calls of Publish and %d bills, want a failed call, a good one, and 1 bill", meals.calls.Load(), billed.Load())
	}
}
