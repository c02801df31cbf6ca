//go:build !earlier

package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/IBM/sarama"
	"github.com/ThreeDotsLabs/watermill"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/components/cqrs"
	"github.com/ThreeDotsLabs/watermill/components/requestreply"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/rpc"
)

const (
	replyTopic      = "replies"
	replyPartitions = 4
	warmUpCalls     = 20
	insertCall      = `INSERT INTO calls VALUES ($1)`
)

type echoRequest struct {
	N    int    `json:"n"`
	Text string `json:"text"`
}

// EventType returns the wire name.
func (echoRequest) EventType() string { return "echo" }

// PartitionKey returns no key.
func (echoRequest) PartitionKey() string { return "" }

func requestReply() frame.Experiment {
	return frame.Experiment{
		Name:     "request-reply",
		Question: "How long does a call take through Kafka, if the responder writes one row to PostgreSQL?",
		How: "Each caller sends its next request when the reply to the previous one has arrived, and the reply repeats the request. Both topics have 4 partitions. " +
			"Each responder inserts a row and the request's ID in one transaction. Seambus also records the reply in that transaction, whereas Watermill's " +
			"`requestreply` only publishes it afterward. Watermill subscribes to the reply topic for each call. The third side avoids that with " +
			"one long-lived subscription and a `gochannel.FanOut`. The first 20 calls are not measured.",
		Needs:  []string{frame.Postgres, frame.Kafka},
		Metric: frame.P50,
		Cases: func(size frame.Size) (cases []frame.Case) {
			calls := frame.Of(size, 16, 160, 320, 3200)
			for _, l := range []callLoad{{1, calls, 100}, {8, calls, 100}, {1, calls / 4, 100_000}} {
				fake := size == frame.Tiny
				cases = append(cases, frame.Case{Name: fmt.Sprintf("%d at a time, %d bytes", l.callers, l.bytes), Sides: []frame.Side{
					l.side("seambus", fake, callSeambus),
					l.side("watermill", fake, watermillCalls{}.start),
					l.side("watermill, shared subscription", fake, watermillCalls{shared: true}.start),
				}})
			}
			return cases
		},
	}
}

type (
	callLoad struct{ callers, calls, bytes int }
	callFunc func(context.Context, echoRequest) (echoRequest, error)
	// startCalls starts a caller and a responder.
	startCalls func(ctx context.Context, db *sql.DB, c *stand.Cluster) (call callFunc, stop func() error, err error)
)

func (l callLoad) side(name string, fake bool, start startCalls) frame.Side {
	return frame.Side{Name: name, Run: onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (_ frame.Sample, err error) {
		db, err := d.OpenAsService(ctx, connections)
		if err != nil {
			return nil, err
		}
		if _, err := db.ExecContext(ctx, `CREATE TABLE calls (n integer PRIMARY KEY); CREATE TABLE handled (id text PRIMARY KEY)`); err != nil {
			return nil, err
		}
		cluster, err := stand.NewCluster(ctx, fake, replyPartitions, 0, replyTopic)
		if err != nil {
			return nil, err
		}
		defer cluster.Close()
		call, stop, err := start(ctx, db, cluster)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, stop()) }()
		if _, err := (callLoad{1, warmUpCalls, l.bytes}).run(ctx, call, l.calls); err != nil {
			return nil, err
		}
		took, err := l.run(ctx, call, 0)
		return frame.Percentiles(took), err
	})}
}

// run returns the duration of each call. The requests are numbered from first.
func (l callLoad) run(ctx context.Context, call callFunc, first int) ([]time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	took, errs, text := make([]time.Duration, l.calls), make([]error, l.callers), strings.Repeat("x", l.bytes)
	var callers sync.WaitGroup
	for caller := range l.callers {
		callers.Go(func() {
			for n := caller; n < l.calls && errs[caller] == nil; n += l.callers {
				began, request := time.Now(), echoRequest{first + n, text}
				reply, err := call(ctx, request)
				if took[n] = time.Since(began); err == nil && reply != request {
					err = fmt.Errorf("call %d received the reply to call %d", request.N, reply.N)
				}
				errs[caller] = err
			}
		})
	}
	callers.Wait()
	return took, errors.Join(errs...)
}

func callSeambus(ctx context.Context, db *sql.DB, c *stand.Cluster) (callFunc, func() error, error) {
	echo := rpc.NewMethod[echoRequest, echoRequest](event.NewTopic(stand.KafkaTopic, echoRequest{}), event.NewTopic(replyTopic, echoRequest{}, rpc.Error{}))
	broker, err := c.Transport(ctx)
	if err != nil {
		return nil, nil, err
	}
	box, in, err := newBoxes(db, broker)
	var b *bus.Bus
	if err == nil {
		b, err = bus.New(broker, bus.WithSource("shop"), bus.WithOutbox(box), bus.WithInbox(in))
	}
	if err == nil {
		err = echo.Handle(b, box, "responder", func(ctx context.Context, q echoRequest) (echoRequest, error) {
			_, err := inbox.Tx(ctx).ExecContext(ctx, insertCall, q.N)
			return q, err
		})
	}
	if err != nil {
		return nil, nil, errors.Join(err, broker.Close())
	}
	client, running := echo.Client(b), stand.Start(ctx, b.Run)
	if err := running.Await(b.Ready()); err != nil {
		return nil, nil, errors.Join(err, broker.Close())
	}
	return client.Call, func() error { return errors.Join(running.Stop(), broker.Close()) }, nil
}

// watermillCalls uses Watermill's requestreply. If shared is true, all calls share one subscription to the replies.
type watermillCalls struct{ shared bool }

func (w watermillCalls) start(ctx context.Context, db *sql.DB, c *stand.Cluster) (callFunc, func() error, error) {
	log, marshaler := watermill.NopLogger{}, cqrs.JSONMarshaler{GenerateName: cqrs.StructName}
	pub, pubErr := c.WatermillKeylessPublisher()
	router, routerErr := message.NewRouter(message.RouterConfig{}, log)
	if err := errors.Join(pubErr, routerErr); err != nil {
		return nil, nil, err
	}
	replies, stopReplies, err := w.subscribe(ctx, c)
	if err != nil {
		return nil, nil, errors.Join(err, pub.Close())
	}
	backend, backendErr := requestreply.NewPubSubBackend(requestreply.PubSubBackendConfig{
		Publisher:              pub,
		SubscriberConstructor:  func(requestreply.PubSubBackendSubscribeParams) (message.Subscriber, error) { return replies, nil },
		GeneratePublishTopic:   func(requestreply.PubSubBackendPublishParams) (string, error) { return c.Prefix + replyTopic, nil },
		GenerateSubscribeTopic: func(requestreply.PubSubBackendSubscribeParams) (string, error) { return c.Prefix + replyTopic, nil },
	}, requestreply.BackendPubsubJSONMarshaler[echoRequest]{})
	commands, busErr := cqrs.NewCommandBusWithConfig(pub, cqrs.CommandBusConfig{
		GeneratePublishTopic: func(cqrs.CommandBusGeneratePublishTopicParams) (string, error) { return c.Topic, nil }, Marshaler: marshaler,
	})
	processor, err := cqrs.NewCommandProcessorWithConfig(router, cqrs.CommandProcessorConfig{
		GenerateSubscribeTopic: func(cqrs.CommandProcessorGenerateSubscribeTopicParams) (string, error) { return c.Topic, nil },
		SubscriberConstructor: func(cqrs.CommandProcessorSubscriberConstructorParams) (message.Subscriber, error) {
			return c.WatermillSubscriber()
		},
		Marshaler: marshaler,
	})
	if err = errors.Join(backendErr, busErr, err); err == nil {
		err = processor.AddHandlers(requestreply.NewCommandHandlerWithResult("responder", backend, func(ctx context.Context, q *echoRequest) (echoRequest, error) {
			return *q, insertOnce(ctx, db, cqrs.OriginalMessageFromCtx(ctx).UUID, q.N)
		}))
	}
	if err != nil {
		return nil, nil, errors.Join(err, stopReplies(), pub.Close())
	}
	stopRouter := runRouter(ctx, router)
	call := func(ctx context.Context, q echoRequest) (echoRequest, error) {
		reply, err := requestreply.SendWithReply[echoRequest](ctx, commands, backend, &q)
		return reply.HandlerResult, errors.Join(err, reply.Error)
	}
	return call, func() error { return errors.Join(stopRouter(), stopReplies(), pub.Close()) }, nil
}

// subscribe returns the subscriber on which each call waits for its reply.
func (w watermillCalls) subscribe(ctx context.Context, c *stand.Cluster) (_ message.Subscriber, stop func() error, _ error) {
	cfg := wmkafka.DefaultSaramaSubscriberConfig()
	cfg.Version = sarama.V2_8_0_0
	if w.shared { // no reply may be missed while the subscription starts
		cfg.Consumer.Offsets.Initial = sarama.OffsetOldest
	}
	sub, err := wmkafka.NewSubscriber(wmkafka.SubscriberConfig{
		Brokers: c.Brokers, OverwriteSaramaConfig: cfg, Unmarshaler: wmkafka.DefaultMarshaler{},
	}, watermill.NopLogger{})
	if err != nil {
		return nil, nil, err
	}
	if !w.shared {
		return sub, sub.Close, nil
	}
	fanOut, err := gochannel.NewFanOut(sub, watermill.NopLogger{})
	if err != nil {
		return nil, nil, err
	}
	fanOut.AddSubscription(c.Prefix + replyTopic)
	running := stand.Start(ctx, fanOut.Run)
	return fanOut, func() error { return errors.Join(fanOut.Close(), running.Stop()) }, running.Await(fanOut.Running())
}

// insertOnce does the responder's work, and stores the request's ID in the same transaction.
func insertOnce(ctx context.Context, db *sql.DB, id string, n int) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if _, err = tx.ExecContext(ctx, insertHandled, id); err == nil {
		_, err = tx.ExecContext(ctx, insertCall, n)
	}
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}
