package experiments

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
)

func bareClients() frame.Experiment {
	return frame.Experiment{
		Name:     "bare-clients",
		Question: "How fast are NATS and RabbitMQ with Seambus, beside their own clients?",
		How: "16 goroutines publish events of 500 bytes one by one, and wait for each confirmation. A handler in the same process decodes them. " +
			"There is no database. The clock runs until the last call of the handler. The bare client has a stream on disk or a quorum queue, " +
			"and one consumer that acknowledges each message. It sends no headers, and keeps no order of keys if a handler fails.",
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			onNATS, onRabbitMQ := publishing(frame.Of(size, 32, 8000, 24_000)), publishing(frame.Of(size, 32, 4000, 8000))
			return []frame.Case{
				{Name: "NATS", Needs: []string{frame.NATS}, Sides: []frame.Side{
					{Name: "seambus, NATS", Run: onNATS.withSeambus(newNATS)}, {Name: "nats.go", Run: onNATS.withNATS},
				}},
				{Name: "RabbitMQ", Needs: []string{frame.RabbitMQ}, Sides: []frame.Side{
					{Name: "seambus, RabbitMQ", Run: onRabbitMQ.withSeambus(waiting{}.newRabbitMQ)}, {Name: "amqp091", Run: onRabbitMQ.withRabbitMQ},
				}},
			}
		},
	}
}

// publishing is a number of events.
type publishing int

// measure publishes a few events before the clock starts. The handler counts its calls in handled.
func (n publishing) measure(ctx context.Context, handled *atomic.Int64, publish func(placed) error) (frame.Sample, error) {
	send := func(from, to int) error {
		var group errgroup.Group
		for p := range producers {
			group.Go(func() (err error) {
				for i := from + p; i < to && err == nil; i += producers {
					err = publish(order(i))
				}
				return err
			})
		}
		err := group.Wait()
		for began := time.Now(); err == nil && handled.Load() < int64(to); time.Sleep(time.Millisecond) {
			if err = ctx.Err(); time.Since(began) > time.Minute {
				err = fmt.Errorf("%d of %d events handled after a minute", handled.Load(), to)
			}
		}
		return err
	}
	first := int(n) / 32
	if err := send(0, first); err != nil {
		return nil, err
	}
	meter := frame.Start()
	err := send(first, first+int(n))
	return meter.StopWithServers(int(n)).Only(frame.Rate, frame.MachineCPU, frame.CPU, frame.Allocs), err
}

func (n publishing) withSeambus(open newBroker) run {
	return func(ctx context.Context) (_ frame.Sample, err error) {
		transport, remove, err := open(ctx)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, remove()) }()
		app, err := openFile(ctx, "version: 1\nservice: shop\ninbox: none\ntransport: "+transport+"\n")
		if err != nil {
			return nil, err
		}
		var handled atomic.Int64
		bus.Handle(app.Bus(), ordersTopic, "billing0", func(context.Context, placed) error { handled.Add(1); return nil })
		running := stand.Start(ctx, app.Run)
		if err := running.Await(app.Bus().Ready()); err != nil {
			return nil, err
		}
		sample, err := n.measure(ctx, &handled, func(e placed) error { return app.Bus().Publish(ctx, ordersTopic, e) })
		return sample, errors.Join(err, running.Stop())
	}
}

// handleBare decodes an event and acknowledges it. After an error the event does not count, so the run fails.
func handleBare(handled *atomic.Int64, data []byte, ack func() error) {
	if json.Unmarshal(data, new(placed)) == nil && ack() == nil { //nolint:musttag // the other sides use these names too
		handled.Add(1)
	}
}

func (n publishing) withNATS(ctx context.Context) (frame.Sample, error) {
	js, err := stand.NewNATS()
	if err != nil {
		return nil, err
	}
	defer js.Close()
	stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: js.Prefix})
	if err != nil {
		return nil, err
	}
	consumer, err := stream.CreateConsumer(ctx, jetstream.ConsumerConfig{Durable: "billing"})
	if err != nil {
		return nil, err
	}
	var handled atomic.Int64
	consuming, err := consumer.Consume(func(m jetstream.Msg) { handleBare(&handled, m.Data(), m.Ack) })
	if err != nil {
		return nil, err
	}
	defer consuming.Stop()
	return n.measure(ctx, &handled, func(e placed) error {
		data, _ := json.Marshal(e) //nolint:musttag // it has only numbers and text
		ack, err := js.PublishAsync(js.Prefix, data)
		if err != nil {
			return err
		}
		select {
		case <-ack.Ok():
			return nil
		case err := <-ack.Err():
			return err
		}
	})
}

func (n publishing) withRabbitMQ(ctx context.Context) (_ frame.Sample, err error) {
	r := stand.NewRabbitMQ()
	defer func() { err = errors.Join(err, r.Close("billing", "orders")) }()
	pub, pubErr := r.Channel()
	sub, err := r.Channel()
	if err := errors.Join(pubErr, err); err != nil {
		return nil, err
	}
	q, err := pub.QueueDeclare(r.Prefix+"orders_billing", true, false, false, false, amqp.Table{"x-queue-type": "quorum"})
	if err := errors.Join(err, pub.Confirm(false), sub.Qos(1000, 0, false)); err != nil {
		return nil, err
	}
	deliveries, err := sub.Consume(q.Name, "", false, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	var handled atomic.Int64
	go func() {
		for d := range deliveries {
			handleBare(&handled, d.Body, func() error { return d.Ack(false) })
		}
	}()
	return n.measure(ctx, &handled, func(e placed) error {
		data, _ := json.Marshal(e) //nolint:musttag // it has only numbers and text
		confirm, err := pub.PublishWithDeferredConfirm("", q.Name, true, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: data})
		if err == nil && !confirm.Wait() {
			err = errors.New("the broker has rejected a message")
		}
		return err
	})
}
