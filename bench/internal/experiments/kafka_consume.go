package experiments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport"
)

func kafkaConsume() frame.Experiment {
	return frame.Experiment{
		Name:     "kafka-consume",
		Question: "How fast are the events of a Kafka topic handled?",
		How: "A topic with 4 partitions on a real Kafka on the same machine has events of 500 bytes with 1,000 keys. " +
			"The rate counts from the first to the last handled event, so joining the group is not included. Events " +
			"that were fetched before the first one was handled are included. Three sides feed one handler of the " +
			"same bare Watermill router: this transport, watermill-kafka (one event per partition at a time), and " +
			"franz-go without any promise. \"4 handlers\" is this transport with four handlers that share the events, " +
			"as in the bus. The limits are franz-go and sarama alone: they commit offsets even if the handler has not " +
			"finished. With a handler of 2 ms, watermill-kafka gets fewer events; more partitions would raise its rate.",
		Needs:  []string{frame.Kafka},
		Metric: frame.Rate, Log: true,
		Cases: func(size frame.Size) []frame.Case {
			fake := size == frame.Tiny
			n := frame.Of(size, 500, 20_000, 100_000)
			slow := frame.Of(size, 200, 5000, 20_000)
			consume := func(n int, work time.Duration, via subscriber, handlers int) run {
				return func(ctx context.Context) (frame.Sample, error) { return consumeVia(ctx, fake, n, work, via, handlers) }
			}
			return []frame.Case{
				{Name: "no-op handler", Sides: []frame.Side{
					{Name: "seambus", Run: consume(n, 0, kafkaSeambus, 1)},
					{Name: "seambus, 4 handlers", Run: consume(n, 0, kafkaSeambus, 4)},
					{Name: "watermill-kafka", Run: consume(n, 0, kafkaWatermill, 1)},
					{Name: "franz-go below a router", Run: consume(n, 0, kafkaFranz, 1)},
					{Name: "limit: franz-go", Run: consumeRaw(fake, n, rawFranz)},
					{Name: "limit: sarama", Run: consumeRaw(fake, n, rawSarama)},
				}},
				{Name: "2 ms handler", Sides: []frame.Side{
					{Name: "seambus", Run: consume(slow, handlerTime, kafkaSeambus, 1)},
					{Name: "watermill-kafka", Run: consume(slow/10, handlerTime, kafkaWatermill, 1)},
				}},
			}
		},
	}
}

// subscriber creates a subscriber for the cluster's topic and the given number of handlers. ordered
// says whether it keeps order per key.
type subscriber func(ctx context.Context, c *stand.Cluster, handlers int) (sub message.Subscriber, ordered bool, closeAll func() error, err error)

func kafkaSeambus(ctx context.Context, c *stand.Cluster, handlers int) (message.Subscriber, bool, func() error, error) {
	t, err := c.Transport(ctx)
	if err != nil {
		return nil, false, nil, err
	}
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: c.Group(), Concurrency: transport.DefaultConcurrency / handlers})
	return sub, true, t.Close, err
}

func kafkaWatermill(_ context.Context, c *stand.Cluster, _ int) (message.Subscriber, bool, func() error, error) {
	sub, err := c.WatermillSubscriber()
	return sub, true, func() error { return nil }, err
}

func kafkaFranz(_ context.Context, c *stand.Cluster, _ int) (message.Subscriber, bool, func() error, error) {
	f, err := c.NewFranz()
	return f, false, func() error { return nil }, err
}

func consumeVia(ctx context.Context, fake bool, n int, work time.Duration, via subscriber, handlers int) (frame.Sample, error) {
	c, err := filled(ctx, fake, n)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	sub, ordered, closeAll, err := via(ctx, c, handlers)
	if err != nil {
		return nil, err
	}
	r, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	l := stand.NewLedger(stand.Keys, n)
	for i := range handlers {
		r.AddConsumerHandler(fmt.Sprint("bench-", i), c.Topic, sub, func(m *message.Message) error {
			time.Sleep(work)
			l.See(m.UUID)
			return nil
		})
	}
	meter := frame.Start()
	stop := runRouter(ctx, r)
	err = l.Await(ctx)
	sample := sinceFirst(meter, l, n)
	return sample, errors.Join(err, stop(), closeAll(), l.Check(ordered))
}

func filled(ctx context.Context, fake bool, n int) (*stand.Cluster, error) {
	c, err := stand.NewCluster(ctx, fake, 4)
	if err != nil {
		return nil, err
	}
	return c, c.Fill(ctx, n)
}

// sinceFirst stops the meter and calculates the rate from the first event on.
func sinceFirst(meter *frame.Meter, l *stand.Ledger, n int) frame.Sample {
	took := time.Since(l.First())
	sample := meter.Stop(n)
	sample[frame.Rate] = float64(n-1) / took.Seconds()
	return sample
}

func consumeRaw(fake bool, n int, each func(ctx context.Context, c *stand.Cluster, see func(string)) error) run {
	return func(ctx context.Context) (frame.Sample, error) {
		c, err := filled(ctx, fake, n)
		if err != nil {
			return nil, err
		}
		defer c.Close()
		l := stand.NewLedger(stand.Keys, n)
		meter := frame.Start()
		running := stand.Start(ctx, func(ctx context.Context) error {
			return each(ctx, c, func(name string) { l.See(name) })
		})
		err = l.Await(ctx)
		sample := sinceFirst(meter, l, n)
		return sample, errors.Join(err, running.Stop(), l.Check(true))
	}
}

func rawFranz(ctx context.Context, c *stand.Cluster, see func(string)) error {
	f, err := c.NewFranz()
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = f.Close() })
	defer stop()
	f.Each(func(rec *kgo.Record) { see(stand.RecordName(rec)) })
	return nil
}

func rawSarama(ctx context.Context, c *stand.Cluster, see func(string)) error {
	return c.RunSarama(ctx, see)
}
