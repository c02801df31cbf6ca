package experiments

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

var ordersTopic = event.NewTopic(stand.KafkaTopic, placed{})

// viaSeambus is the path through outbox, transport and inbox. Its zero value has the defaults.
type viaSeambus struct {
	each      bool          // HandleBatch with Each instead of Handle
	retention time.Duration // of outbox, log and inbox
}

// onSQL uses the transport sql, in the shop's database.
func (v viaSeambus) onSQL(ctx context.Context, s *shop) (path, error) {
	opts := []sqllog.Option{sqllog.WithMigrate()}
	if v.retention > 0 {
		opts = append(opts, sqllog.WithRetention(v.retention))
	}
	broker, err := sqllog.New(ctx, s.db, opts...)
	if err != nil {
		return path{}, err
	}
	return v.on(ctx, s, broker)
}

func (v viaSeambus) on(ctx context.Context, s *shop, broker transport.Transport) (path, error) {
	forOutbox, forInbox := []outbox.Option{outbox.WithMigrate()}, []inbox.Option{inbox.WithMigrate()}
	if v.retention > 0 {
		forOutbox = append(forOutbox, outbox.WithRetention(v.retention))
		forInbox = append(forInbox, inbox.WithRetention(v.retention), inbox.WithSweepInterval(v.retention))
	}
	box, boxErr := outbox.New(s.db, broker, forOutbox...)
	in, err := inbox.New(s.db, forInbox...)
	if err := errors.Join(boxErr, err); err != nil {
		return path{}, errors.Join(err, broker.Close())
	}
	b, err := bus.New(broker, bus.WithOutbox(box), bus.WithInbox(in))
	if err != nil {
		return path{}, errors.Join(err, broker.Close())
	}
	handle := func(ctx context.Context, e placed) error { return s.bill(e, execIn(ctx, inbox.Tx(ctx))) }
	if v.each {
		bus.HandleBatch(b, ordersTopic, "billing", bus.Each(handle))
	} else {
		bus.Handle(b, ordersTopic, "billing", handle)
	}
	ended := make(chan error, 1)
	go func() { ended <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-ended:
		return path{}, errors.Join(errors.New("the bus has stopped"), err, broker.Close())
	}
	return path{
		ordered: true,
		place:   func(e placed) error { return s.record(ctx, box, e) },
		stop:    func() error { return errors.Join(b.Shutdown(ctx), <-ended, broker.Close()) },
	}, nil
}

func (s *shop) record(ctx context.Context, box *outbox.Outbox, e placed) error {
	return box.InTx(ctx, func(tx *sql.Tx) error {
		if err := execIn(ctx, tx)(s.insertOrder, e.N); err != nil {
			return err
		}
		return box.Record(ctx, tx, ordersTopic, e)
	})
}

// viaRiver inserts the job in the order's transaction, and completes it in the invoice's. Its
// settings were the best of five for this workload. They differ from [stand.BestRiver], which is
// for a table that is already full.
func viaRiver(ctx context.Context, s *shop) (path, error) {
	pool, err := stand.RiverPool(ctx, s.d, connections)
	if err != nil {
		return path{}, err
	}
	in := func(ctx context.Context, tx pgx.Tx) txExec {
		return func(statement string, n int) error {
			_, err := tx.Exec(ctx, statement, n)
			return err
		}
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, job *river.Job[placed]) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			if err := s.bill(job.Args, in(ctx, tx)); err != nil {
				return err
			}
			_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, job)
			return err
		})
	}))
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Workers: workers, Logger: slog.New(slog.DiscardHandler), FetchCooldown: 100 * time.Millisecond, FetchPollInterval: 100 * time.Millisecond,
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 500}},
	})
	if err == nil {
		err = client.Start(ctx)
	}
	if err != nil {
		pool.Close()
		return path{}, err
	}
	return path{
		place: func(e placed) error {
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				if err := in(ctx, tx)(s.insertOrder, e.N); err != nil {
					return err
				}
				_, err := client.InsertTx(ctx, tx, e, nil)
				return err
			})
		},
		stop: func() error { defer pool.Close(); return client.Stop(ctx) },
	}, nil
}

// direct is the limit: the producer runs both business transactions, and there is no event.
func direct(ctx context.Context, s *shop) (path, error) {
	return path{
		ordered: true,
		place: func(e placed) error {
			if err := s.inTx(ctx, func(tx *sql.Tx) error { return execIn(ctx, tx)(s.insertOrder, e.N) }); err != nil {
				return err
			}
			return s.inTx(ctx, func(tx *sql.Tx) error { return s.bill(e, execIn(ctx, tx)) })
		},
		stop: func() error { return nil },
	}, nil
}

func (s *shop) inTx(ctx context.Context, do func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := do(tx); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}
