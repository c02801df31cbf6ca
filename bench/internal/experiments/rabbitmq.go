package experiments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/rabbitmq"
)

func rabbitConsume() frame.Experiment {
	return frame.Experiment{
		Name:     "rabbitmq",
		Question: "What does order for each key cost on RabbitMQ?",
		How: "A quorum queue on one node has 24,000 persistent events of 500 bytes with 1,000 keys. A handler of 2 ms runs in a bare Watermill router, " +
			"and each event is acknowledged by itself. The handlers begin when all consumers have joined. The rate counts the last two thirds of the events, " +
			"so that no side gains from what it has prefetched before. Seambus has its defaults: one channel, a prefetch of 1,000 and 64 handlers. It must keep " +
			"the order of each key. watermill-amqp keeps no order. It handles one event of a channel at a time, so it gets many channels, and its queue has no " +
			"single active consumer. Of 16 to 512 channels with a prefetch of 4 to 200, few channels with a large prefetch cost the least processor time. " +
			"The best setting depends on the machine, so the target compares with the faster of two.",
		Needs:  []string{frame.RabbitMQ},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			n := frame.Of(size, 150, 24_000, 24_000, 100_000)
			sides := []frame.Side{rabbitSide("seambus", n, rabbitSeambus())}
			for _, s := range []struct{ connections, channels, prefetch int }{{1, 32, 200}, {4, 64, 100}} {
				name := fmt.Sprintf("watermill-amqp, connections %d, channels %d, prefetch %d", s.connections, s.channels, s.prefetch)
				sides = append(sides, rabbitSide(name, n, rabbitWatermill(s.connections, frame.Of(size, 4, s.channels, s.channels), s.prefetch)))
			}
			return []frame.Case{{Name: "2 ms handler", Sides: sides}}
		},
	}
}

const rabbitGroup = "bench"

// rabbitQueue is a topic with the queue of one group.
type rabbitQueue struct {
	url, topic, name string
	transport        transport.Transport
	admin            *amqp.Channel
	subscribers      []message.Subscriber
}

// rabbitConsumer is one side. open declares the queue, and returns a subscriber with its own connection.
// The subscriptions are divided among the subscribers.
type rabbitConsumer struct {
	open          func(ctx context.Context, q *rabbitQueue) (message.Subscriber, error)
	subscribers   int
	subscriptions int
	ordered       bool
}

func rabbitSeambus() rabbitConsumer {
	return rabbitConsumer{subscribers: 1, subscriptions: 1, ordered: true, open: func(ctx context.Context, q *rabbitQueue) (message.Subscriber, error) {
		if _, err := q.transport.(transport.Beginner).BeginWithNew(ctx, q.topic, rabbitGroup); err != nil {
			return nil, err
		}
		return q.transport.Subscriber(transport.SubscriberConfig{Group: rabbitGroup, Concurrency: transport.DefaultConcurrency})
	}}
}

func rabbitWatermill(connections, channels, prefetch int) rabbitConsumer {
	return rabbitConsumer{subscribers: connections, subscriptions: channels, open: func(_ context.Context, q *rabbitQueue) (message.Subscriber, error) {
		cfg := wmamqp.NewDurablePubSubConfig(q.url, wmamqp.GenerateQueueNameConstant(q.name))
		cfg.Queue.Arguments = amqp.Table{"x-queue-type": "quorum"}
		cfg.Consume.Qos.PrefetchCount = prefetch
		sub, err := wmamqp.NewSubscriber(cfg, watermill.NopLogger{})
		if err != nil {
			return nil, err
		}
		if err := sub.SubscribeInitialize(q.topic); err != nil {
			return nil, errors.Join(err, sub.Close())
		}
		return sub, nil
	}}
}

func rabbitSide(name string, n int, c rabbitConsumer) frame.Side {
	return frame.Side{Name: name, Run: func(ctx context.Context) (_ frame.Sample, err error) {
		q := &rabbitQueue{url: os.Getenv(stand.RabbitMQVariable), topic: fmt.Sprintf("seambus-bench-%08x", rand.Uint32())}
		q.name = q.topic + "_" + rabbitGroup
		conn, err := amqp.Dial(q.url)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, conn.Close()) }()
		if q.admin, err = conn.Channel(); err != nil {
			return nil, err
		}
		if err := q.connect(ctx); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, q.remove()) }()
		defer func() {
			for _, sub := range q.subscribers {
				err = errors.Join(err, sub.Close())
			}
		}()
		for range c.subscribers {
			sub, err := c.open(ctx, q)
			if err != nil {
				return nil, err
			}
			q.subscribers = append(q.subscribers, sub)
		}
		if err := q.fill(n); err != nil {
			return nil, err
		}
		return q.consume(ctx, c, n)
	}}
}

// connect opens the transport, which creates the topic's exchange.
func (q *rabbitQueue) connect(ctx context.Context) error {
	uri, err := amqp.ParseURI(q.url)
	if err != nil {
		return err
	}
	settings := rabbitmq.Defaults(net.JoinHostPort(uri.Host, strconv.Itoa(uri.Port)))
	settings.User = uri.Username
	settings.Password = transport.NewSecret(uri.Password)
	settings.Create = true
	q.transport, err = settings.Open(ctx, transport.Needs{Publishes: []string{q.topic}})
	return err
}

func (q *rabbitQueue) remove() error {
	closeErr := q.transport.Close()
	_, err := q.admin.QueueDelete(q.name, false, false, false)
	return errors.Join(closeErr, err, q.admin.ExchangeDelete(q.topic, false, false))
}

func (q *rabbitQueue) fill(n int) error {
	for from := 0; from < n; from += stand.Keys {
		msgs, err := stand.Messages(stand.Topic(q.topic), from, min(stand.Keys, n-from), stand.Keys)
		if err == nil {
			err = q.transport.Publisher().Publish(q.topic, msgs...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// consume holds the handlers back until all consumers have joined, so that each one gets its share.
func (q *rabbitQueue) consume(ctx context.Context, c rabbitConsumer, n int) (frame.Sample, error) {
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	ledger, joined := stand.NewLedger(stand.Keys, n), make(chan struct{})
	untimed, began := int64(n/3), make(chan time.Time, 1)
	var handled atomic.Int64
	for i := range c.subscriptions {
		router.AddConsumerHandler(strconv.Itoa(i), q.topic, q.subscribers[i%len(q.subscribers)], func(m *message.Message) error {
			<-joined
			time.Sleep(handlerTime)
			ledger.See(m.UUID)
			if handled.Add(1) == untimed {
				began <- time.Now()
			}
			return nil
		})
	}
	stop := runRouter(ctx, router)
	joinErr := q.awaitConsumers(ctx, c.subscriptions)
	meter := frame.Start()
	close(joined)
	if err := errors.Join(joinErr, ledger.Await(ctx)); err != nil {
		return nil, errors.Join(err, stop())
	}
	took := time.Since(<-began)
	sample := meter.StopWithServers(n).Only(frame.MachineCPU, frame.CPU, frame.Allocs)
	sample[frame.Rate] = float64(int64(n)-untimed) / took.Seconds()
	return sample, errors.Join(stop(), ledger.Check(c.ordered))
}

// awaitConsumers waits until the queue has this number of consumers.
func (q *rabbitQueue) awaitConsumers(ctx context.Context, want int) error {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		state, err := q.admin.QueueDeclarePassive(q.name, true, false, false, false, nil)
		if err != nil || state.Consumers >= want {
			return err
		}
	}
	return ctx.Err()
}
