package experiments

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/transport"
)

func wholePathKafka() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-kafka",
		Question: "How many events a second take effect through PostgreSQL and Kafka, if a handler takes 2 ms?",
		How: "The workload of \"wholepath\", with 5,000 events and a handler that sleeps for 2 ms in its transaction. The topic has 16 partitions, " +
			"because watermill-kafka handles one event of a partition at a time. Seambus has its defaults, with `InTx` and `Handle`, or with " +
			"`Send` and `Writes`, whose handler sleeps before the transaction. The other side records " +
			"with watermill-sql and publishes with Watermill's forwarder, which reads 1,000 rows at once and polls every 10 ms. Its handler inserts " +
			"the event's id into a table of handled ids, in the invoice's transaction. All sides use a pool of pgx, send BEGIN together with " +
			"the first statement, and must keep the order of each key. The broker has " +
			"no replicas. Only Seambus compresses, and the payload is random letters. The forwarder publishes one event at a time, and does not mark its rows.",
		Needs:  []string{frame.Postgres, frame.Kafka},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 1000, 5000, 20_000), work: 2 * time.Millisecond}
			open := func(ctx context.Context) (broker, error) {
				return stand.NewCluster(ctx, size == frame.Tiny, kafkaPartitions, 0)
			}
			return []frame.Case{{Name: "2 ms handler", Sides: []frame.Side{
				l.side("seambus, Writes", through(open, viaSeambus{writes: true}.onBroker)),
				l.side("watermill", through(open, viaWatermill{forwarders: 1, readers: 1}.onBroker)),
				l.side("seambus", through(open, viaSeambus{}.onBroker)),
			}}}
		},
	}
}

const kafkaPartitions = 16

// broker is Kafka or SQS, with the topics of one run.
type broker interface {
	Transport(ctx context.Context) (transport.Transport, error)
	WatermillTopic() string
	WatermillPublisher() (message.Publisher, error)
	WatermillSubscriber() (message.Subscriber, error)
	Close()
}

type openBroker func(ctx context.Context) (broker, error)

// through gives a path a broker with new topics, which are deleted when the path stops.
func through(open openBroker, start func(context.Context, *shop, broker) (path, error)) startPath {
	return func(ctx context.Context, s *shop) (path, error) {
		b, err := open(ctx)
		if err != nil {
			return path{}, err
		}
		p, err := start(ctx, s, b)
		if err != nil {
			b.Close()
			return p, err
		}
		if sqs, ok := b.(*stand.SQS); ok {
			p.requests = sqs.Requests
		}
		stop := p.stop
		p.stop = func() error { defer b.Close(); return stop() }
		return p, nil
	}
}

func (v viaSeambus) onBroker(ctx context.Context, s *shop, b broker) (path, error) {
	return v.on(ctx, s, func(*sql.DB) (transport.Transport, error) { return b.Transport(ctx) }, !v.late)
}

// viaWatermill is the path through Watermill's forwarder, a broker and a table of handled ids.
type viaWatermill struct {
	forwarders int // each has its own table; it must divide shopKeys, so that a key has one forwarder
	readers    int // subscriptions of the topic
}

func (v viaWatermill) forwarder(n int) stand.Forwarder {
	f := stand.BestForwarder()
	f.Number = n % v.forwarders
	return f
}

func (v viaWatermill) onBroker(ctx context.Context, s *shop, b broker) (path, error) {
	if _, err := s.db.ExecContext(ctx, `CREATE TABLE handled (id text PRIMARY KEY)`); err != nil {
		return path{}, err
	}
	router, routerErr := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	sub, subErr := b.WatermillSubscriber()
	pub, err := b.WatermillPublisher()
	if err := errors.Join(routerErr, subErr, err); err != nil {
		return path{}, err
	}
	pool, err := s.d.PgxPool(ctx, connections)
	if err != nil {
		return path{}, errors.Join(err, pub.Close())
	}
	stopForwarders, err := v.forward(ctx, s.d, pub)
	if err != nil {
		pool.Close()
		return path{}, errors.Join(err, pub.Close())
	}
	for n := range v.readers {
		router.AddConsumerHandler(fmt.Sprint("billing", n), b.WatermillTopic(), sub, func(m *message.Message) error { return s.billOnce(ctx, pool, m) })
	}
	stop := runRouter(ctx, router)
	return path{
		ordered: true,
		place:   func(e placed) error { return s.recordFor(ctx, v.forwarder(e.N), pool, b.WatermillTopic(), e) },
		stop:    func() error { defer pool.Close(); return errors.Join(stopForwarders(), pub.Close(), stop()) },
	}, nil
}

// forward creates the tables of the forwarders, and starts them.
func (v viaWatermill) forward(ctx context.Context, d *stand.Database, to message.Publisher) (stop func() error, err error) {
	db, err := d.Open()
	if err != nil {
		return nil, err
	}
	var running []*stand.Running
	stop = func() (err error) {
		for _, r := range running {
			err = errors.Join(err, r.Stop())
		}
		return err
	}
	for n := range v.forwarders {
		if err := v.forwarder(n).Tables(db); err != nil {
			return nil, errors.Join(err, stop())
		}
		r, err := v.forwarder(n).Start(ctx, db, keptOpen{to})
		if err != nil {
			return nil, errors.Join(err, stop())
		}
		running = append(running, r)
	}
	return stop, nil
}

// keptOpen is a publisher that a forwarder cannot close, because others use it too.
type keptOpen struct{ message.Publisher }

// Close does nothing.
func (keptOpen) Close() error { return nil }

// runRouter runs a router in the background and returns a function that stops it.
func runRouter(ctx context.Context, router *message.Router) func() error {
	running := stand.Start(ctx, func(context.Context) error { return router.Run(context.WithoutCancel(ctx)) })
	<-router.Running()
	return func() error { return errors.Join(router.Close(), running.Stop()) }
}

// pgxExecutor lets the publisher of watermill-sql write in a transaction of pgx.
type pgxExecutor struct {
	wsql.ContextExecutor // nil, because a publisher calls only ExecContext

	tx pgx.Tx
}

// ExecContext runs a statement in the transaction.
func (x pgxExecutor) ExecContext(ctx context.Context, text string, args ...any) (sql.Result, error) {
	tag, err := x.tx.Exec(ctx, text, args...)
	return driver.RowsAffected(tag.RowsAffected()), err
}

func (s *shop) recordFor(ctx context.Context, f stand.Forwarder, pool *pgxpool.Pool, topic string, e placed) error {
	return afterInsert(ctx, pool, s.insertOrder, e.N, func(tx pgx.Tx) error {
		payload, jsonErr := json.Marshal(e) //nolint:musttag // the other sides use these names too
		pub, err := f.Publisher(pgxExecutor{tx: tx})
		if err := errors.Join(jsonErr, err); err != nil {
			return err
		}
		m := message.NewMessage(watermill.NewULID(), payload)
		m.Metadata[event.MetaPartitionKey] = e.PartitionKey()
		return pub.Publish(topic, m)
	})
}

// billOnce skips a message whose id is in the table of handled ids.
func (s *shop) billOnce(ctx context.Context, pool *pgxpool.Pool, m *message.Message) error {
	var e placed
	if err := json.Unmarshal(m.Payload, &e); err != nil { //nolint:musttag // as above
		return err
	}
	return afterInsert(ctx, pool, insertHandled, m.UUID, func(tx pgx.Tx) error { return s.bill(e, execWith(ctx, tx)) })
}
