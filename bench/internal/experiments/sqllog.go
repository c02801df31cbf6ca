package experiments

import (
	"context"
	"database/sql"
	"errors"
	"time"

	wsql "github.com/ThreeDotsLabs/watermill-sql/v3/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

const noteTopic = "notes"

func sqlLog() frame.Experiment {
	return frame.Experiment{
		Name:     "sql-log",
		Question: "How fast are events handled if PostgreSQL is the broker?",
		How: "A table has events of 500 bytes with 1,000 keys. For the transport sql and for watermill-sql, which has a consumer group, the rate " +
			"counts from the first to the last handled event. For River it counts from the start. River keeps no order. Each side has its best settings. " +
			"With a handler of 2 ms, watermill-sql gets fewer events, because it handles one event at a time.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate, Log: true,
		Cases: func(size frame.Size) []frame.Case {
			n, slow := frame.Of(size, 500, 20_000, 50_000), frame.Of(size, 200, 5_000, 20_000)
			sides := func(n, wm int, work time.Duration) []frame.Side {
				return []frame.Side{
					{Name: "seambus", Run: consumeSQL(n, work, openSQLLog)},
					{Name: "watermill-sql", Run: consumeSQL(wm, work, openWatermillSQL)},
					{Name: "river", Run: drainRiver(frame.Postgres, brokerKind{delay: work}, n, stand.BestRiver())},
				}
			}
			return []frame.Case{{Name: "no-op handler", Sides: sides(n, n, 0)}, {Name: "2 ms handler", Sides: sides(slow, slow/10, handlerTime)}}
		},
	}
}

// opened is a broker in a database: a publisher, and a subscriber of one group.
type opened struct {
	message.Publisher
	message.Subscriber
	close func() error
}

func (o opened) Close() error { return o.close() }

type openSQL func(ctx context.Context, db *sql.DB) (opened, error)

func openSQLLog(ctx context.Context, db *sql.DB) (opened, error) {
	t, err := sqllog.New(ctx, db, sqllog.WithMigrate())
	if err != nil {
		return opened{}, err
	}
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: "bench", Concurrency: stand.BestRiver().Workers})
	return opened{t.Publisher(), sub, t.Close}, err
}

func openWatermillSQL(_ context.Context, db *sql.DB) (opened, error) {
	best := stand.Best(frame.Postgres)
	schema, offsets := best.Adapters(frame.Postgres)
	pub, err := wsql.NewPublisher(db, wsql.PublisherConfig{SchemaAdapter: schema, AutoInitializeSchema: true}, nil)
	if err != nil {
		return opened{}, err
	}
	sub, err := wsql.NewSubscriber(db, wsql.SubscriberConfig{
		ConsumerGroup: "bench", SchemaAdapter: schema, OffsetsAdapter: offsets, InitializeSchema: true, PollInterval: best.Poll,
	}, nil)
	if err != nil {
		return opened{}, err
	}
	return opened{pub, sub, sub.Close}, sub.SubscribeInitialize(noteTopic)
}

func consumeSQL(n int, work time.Duration, open openSQL) run {
	return onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		db, err := d.Open()
		if err != nil {
			return nil, err
		}
		o, err := open(ctx, db)
		if err != nil {
			return nil, err
		}
		for from := 0; from < n; from += 1000 {
			msgs, err := stand.Messages(notes, from, min(1000, n-from), stand.Keys)
			if err == nil {
				err = o.Publish(noteTopic, msgs...)
			}
			if err != nil {
				return nil, errors.Join(err, o.Close())
			}
		}
		l := stand.NewLedger(stand.Keys, n)
		out, err := o.Subscribe(ctx, noteTopic)
		if err != nil {
			return nil, errors.Join(err, o.Close())
		}
		meter := frame.Start()
		go func() {
			for m := range out {
				go func() {
					time.Sleep(work)
					l.See(m.UUID)
					m.Ack()
				}()
			}
		}()
		err = l.Await(ctx)
		sample := sinceFirst(meter, l, n)
		return sample, errors.Join(err, o.Close(), l.Check(true))
	})
}
