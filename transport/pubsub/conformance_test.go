package pubsub_test

import (
	"context"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/pubsub"
	"github.com/seambus/seambus/transport/transporttest"
)

// The Pub/Sub is the memory transport, seen only through Watermill's interfaces.
func TestConformance(t *testing.T) {
	t.Parallel()
	transporttest.Run(t, transporttest.Harness{
		Bubble: true,
		Declares: []transporttest.Feature{
			transporttest.Bytes, transporttest.Delay, transporttest.Deliveries, transporttest.Limits, transporttest.Settled,
		},
		Open: func(_ context.Context, first transport.Transport) (transport.Transport, error) {
			if first != nil {
				return first, nil
			}
			broker, err := memory.Driver().Open(context.Background(), transport.Needs{})
			if err != nil {
				return nil, err
			}
			return pubsub.New(pubsub.Config{
				Publisher: plain{broker}, Ordered: true, InProcess: true, Limits: transport.Limits{MessageBytes: 10_000},
				Subscriber: func(group string, _ watermill.LoggerAdapter) (message.Subscriber, error) {
					return broker.Subscriber(transport.SubscriberConfig{Group: group, Concurrency: 8})
				},
			})
		},
	})
}

// plain ignores the contexts of messages, as most publishers do.
type plain struct{ transport.Transport }

func (p plain) Publish(topic string, msgs ...*message.Message) error {
	return p.Publisher().Publish(topic, msgs[0].Copy())
}
