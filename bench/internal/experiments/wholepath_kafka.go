package experiments

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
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
	"github.com/seambus/seambus/transport/kafka"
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
			fake := size == frame.Tiny
			return []frame.Case{{Name: "2 ms handler", Sides: []frame.Side{
				l.side("seambus, Writes", withTopic(fake, viaSeambus{writes: true}.onKafka)),
				l.side("watermill", withTopic(fake, watermillOnKafka)),
				l.side("seambus", withTopic(fake, viaSeambus{}.onKafka)),
			}}}
		},
	}
}

// withTopic gives a path a new Kafka topic, which is deleted when the path stops.
func withTopic(fake bool, start func(context.Context, *shop, *stand.Cluster) (path, error)) startPath {
	return func(ctx context.Context, s *shop) (path, error) {
		c, err := stand.NewCluster(ctx, fake, 16)
		if err != nil {
			return path{}, err
		}
		p, err := start(ctx, s, c)
		if err != nil {
			c.Close()
			return p, err
		}
		stop := p.stop
		p.stop = func() error { defer c.Close(); return stop() }
		return p, nil
	}
}

func (v viaSeambus) onKafka(ctx context.Context, s *shop, c *stand.Cluster) (path, error) {
	connect := func(*sql.DB) (transport.Transport, error) {
		return kafka.New(ctx, c.Brokers, kafka.WithPrefix(c.Prefix))
	}
	return v.on(ctx, s, connect, true)
}

func watermillOnKafka(ctx context.Context, s *shop, c *stand.Cluster) (path, error) {
	forwarder := stand.BestForwarder()
	_, err := s.db.ExecContext(ctx, `CREATE TABLE handled (id text PRIMARY KEY)`)
	if err := errors.Join(err, forwarder.Tables(s.d)); err != nil {
		return path{}, err
	}
	router, routerErr := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	sub, subErr := c.WatermillSubscriber()
	pub, err := c.WatermillPublisher()
	if err := errors.Join(routerErr, subErr, err); err != nil {
		return path{}, err
	}
	pool, err := s.d.PgxPool(ctx, connections)
	if err != nil {
		return path{}, errors.Join(err, pub.Close())
	}
	relay, err := forwarder.Start(ctx, s.d, pub)
	if err != nil {
		pool.Close()
		return path{}, errors.Join(err, pub.Close())
	}
	router.AddConsumerHandler("billing", c.Topic, sub, func(m *message.Message) error { return s.billOnce(ctx, pool, m) })
	stop := runRouter(ctx, router)
	return path{
		ordered: true,
		place:   func(e placed) error { return s.recordForForwarder(ctx, pool, c.Topic, e) },
		stop:    func() error { defer pool.Close(); return errors.Join(relay.Stop(), pub.Close(), stop()) },
	}, nil
}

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

func (s *shop) recordForForwarder(ctx context.Context, pool *pgxpool.Pool, topic string, e placed) error {
	return afterInsert(ctx, pool, s.insertOrder, e.N, func(tx pgx.Tx) error {
		payload, jsonErr := json.Marshal(e) //nolint:musttag // the other sides use these names too
		pub, err := stand.BestForwarder().Publisher(pgxExecutor{tx: tx})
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
