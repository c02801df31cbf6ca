package experiments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmnats "github.com/ThreeDotsLabs/watermill-nats/v2/pkg/nats"
	"github.com/ThreeDotsLabs/watermill/message"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/nats"
)

func natsConsume() frame.Experiment {
	return frame.Experiment{
		Name:     "nats",
		Question: "What does order for each key cost on NATS JetStream?",
		How: "A stream on a real server on the same machine has events of 500 bytes with 1,000 keys. A handler of 2 ms runs " +
			"in a bare Watermill router. The rate counts from the first to the last handled event. This transport must keep " +
			"the order of each key. watermill-nats need not: it has a queue group with one subscriber for each handler, " +
			"and does not wait for the server to confirm an ack. With 512 handlers it may have 1,000 unacknowledged events, otherwise 20,000.",
		Needs:  []string{frame.NATS},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			n := frame.Of(size, 300, 20_000, 50_000)
			side := func(name string, via natsSubscriber, ordered bool) frame.Side {
				return frame.Side{Name: name, Run: func(ctx context.Context) (frame.Sample, error) { return consumeNATS(ctx, n, via, ordered) }}
			}
			return []frame.Case{{Name: "2 ms handler", Sides: []frame.Side{
				side("seambus, 512 handlers", natsSeambus(512), true),
				side("seambus, 64 handlers", natsSeambus(transport.DefaultConcurrency), true),
				side("watermill-nats, 64 handlers", natsWatermill(64, 20_000), false),
				side("watermill-nats, 256 handlers", natsWatermill(256, 20_000), false),
				side("watermill-nats, 512 handlers", natsWatermill(512, 1000), false),
			}}}
		},
	}
}

const natsVariable = "SEAMBUS_NATS_SERVERS"

type natsSubscriber func(t transport.Transport) (message.Subscriber, error)

func natsSeambus(handlers int) natsSubscriber {
	return func(t transport.Transport) (message.Subscriber, error) {
		return t.Subscriber(transport.SubscriberConfig{Group: "bench", Concurrency: handlers})
	}
}

// natsWatermill pauses its consumer until all subscribers have joined. Otherwise the first one would
// get thousands of events, and the run would wait for it alone.
func natsWatermill(handlers, pending int) natsSubscriber {
	return func(transport.Transport) (message.Subscriber, error) {
		sub, err := wmnats.NewSubscriber(wmnats.SubscriberConfig{
			URL: os.Getenv(natsVariable), QueueGroupPrefix: "bench", SubscribersCount: handlers,
			SubjectCalculator: func(group, topic string) *wmnats.SubjectDetail {
				return &wmnats.SubjectDetail{Primary: "seambus." + topic + ".*", QueueGroup: group}
			},
			JetStream: wmnats.JetStreamConfig{AckAsync: true, DurablePrefix: "bench", SubscribeOptions: []natsgo.SubOpt{natsgo.ManualAck()}},
		}, watermill.NopLogger{})
		return pausedStart{sub, pending}, err
	}
}

type pausedStart struct {
	message.Subscriber
	pending int
}

func (p pausedStart) Subscribe(ctx context.Context, topic string) (messages <-chan *message.Message, err error) {
	err = withJetStream(func(js jetstream.JetStream) error {
		_, err := js.CreatePushConsumer(ctx, "seambus_"+topic, jetstream.ConsumerConfig{
			Durable: "bench", DeliverGroup: "bench", DeliverSubject: natsgo.NewInbox(), MaxAckPending: p.pending, PauseUntil: new(time.Now().Add(time.Hour)),
		})
		if err == nil {
			messages, err = p.Subscriber.Subscribe(ctx, topic)
		}
		// Only the end of a pause wakes the consumer. ResumeConsumer does not, nor does a time that has passed.
		for answer := new(jetstream.ConsumerPauseResponse); err == nil && !answer.Paused; {
			answer, err = js.PauseConsumer(ctx, "seambus_"+topic, "bench", time.Now().Add(time.Second))
		}
		return err
	})
	return messages, err
}

func withJetStream(fn func(jetstream.JetStream) error) error {
	conn, err := natsgo.Connect(os.Getenv(natsVariable))
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return err
	}
	return fn(js)
}

func consumeNATS(ctx context.Context, n int, via natsSubscriber, ordered bool) (_ frame.Sample, err error) {
	topic := fmt.Sprintf("bench-%08x", rand.Uint32())
	settings := nats.Defaults(os.Getenv(natsVariable))
	settings.Create = new(nats.StreamSettings)
	t, err := settings.Open(ctx, transport.Needs{Publishes: []string{topic}})
	if err != nil {
		return nil, err
	}
	defer func() {
		err = errors.Join(err, t.Close(), withJetStream(func(js jetstream.JetStream) error {
			return js.DeleteStream(context.WithoutCancel(ctx), "seambus_"+topic)
		}))
	}()
	for from := 0; from < n; from += stand.Keys {
		msgs, err := stand.Messages(stand.Topic(topic), from, min(stand.Keys, n-from), stand.Keys)
		if err = errors.Join(err, t.Publisher().Publish(topic, msgs...)); err != nil {
			return nil, err
		}
	}
	sub, err := via(t)
	if err != nil {
		return nil, err
	}
	r, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	l := stand.NewLedger(stand.Keys, n)
	r.AddConsumerHandler("bench", topic, sub, func(m *message.Message) error {
		time.Sleep(handlerTime)
		l.See(m.UUID)
		return nil
	})
	meter := frame.Start()
	stop := runRouter(ctx, r)
	err = l.Await(ctx)
	sample := sinceFirst(meter, l, n)
	return sample, errors.Join(err, stop(), sub.Close(), l.Check(ordered))
}
