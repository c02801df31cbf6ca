package experiments

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"github.com/seambus/seambus/bench/internal/stand"
)

// manyWorkers is River's number of workers, and the concurrency of Seambus with slow calls.
const manyWorkers = 500

// viaRiver inserts the job in the order's transaction. Its default settings were the best of five with
// [completeInTx].
type viaRiver struct {
	once       riverOnce
	fetch      time.Duration // the cooldown; default 100 ms
	beginAlone bool          // the producer's BEGIN has a round trip of its own
}

// riverOnce is a way in which a job takes effect once.
type riverOnce func(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error

const insertHandled = `INSERT INTO handled VALUES ($1) ON CONFLICT DO NOTHING`

// idWithBegin inserts the job's id in the handler's transaction, in one round trip with BEGIN. River
// completes the jobs later, in batches.
func idWithBegin(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error {
	return afterInsert(ctx, pool, insertHandled, job.ID, func(tx pgx.Tx) error { return s.bill(job.Args, execWith(ctx, tx)) })
}

// waitFirst is idWithBegin for a worker that waits before its transaction.
func waitFirst(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error {
	s.wait()
	return afterInsert(ctx, pool, insertHandled, job.ID, func(tx pgx.Tx) error { return s.invoice(job.Args, execWith(ctx, tx)) })
}

// afterInsert runs a transaction whose BEGIN travels with an insert, as on the pool of pgxdb. It calls
// rest only if the row is new.
func afterInsert(ctx context.Context, pool *pgxpool.Pool, insert string, id any, rest func(pgx.Tx) error) error {
	var first pgx.Batch
	fresh := false
	first.BeginTx(pgx.TxOptions{})
	first.Queue(insert, id).Exec(func(tag pgconn.CommandTag) error {
		fresh = tag.RowsAffected() == 1
		return nil
	})
	results := pool.SendBatch(ctx, &first)
	err, tx := results.Close(), results.Tx()
	if tx == nil {
		return cmp.Or(err, errors.New("the batch has begun no transaction"))
	}
	defer func() { _ = tx.Rollback(ctx) }()
	if err == nil && fresh {
		err = rest(tx)
	}
	if err != nil {
		return err
	}
	return tx.Commit(ctx)
}

// idAfterBegin is idWithBegin with a round trip for each statement.
func idAfterBegin(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if tag, err := tx.Exec(ctx, insertHandled, job.ID); err != nil || tag.RowsAffected() == 0 {
			return err
		}
		return s.bill(job.Args, execWith(ctx, tx))
	})
}

// completeInTx completes the job in the handler's transaction.
func completeInTx(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		if err := s.bill(job.Args, execWith(ctx, tx)); err != nil {
			return err
		}
		_, err := river.JobCompleteTx[*riverpgxv5.Driver](ctx, tx, job)
		return err
	})
}

// idempotentInsert needs no transaction. It works only for a handler that may run twice.
func idempotentInsert(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error {
	return s.bill(job.Args, func(statement string, n int) error {
		return execWith(ctx, pool)(statement+` ON CONFLICT DO NOTHING`, n)
	})
}

func execWith(ctx context.Context, x interface {
	Exec(ctx context.Context, text string, args ...any) (pgconn.CommandTag, error)
},
) txExec {
	return func(statement string, n int) error {
		_, err := x.Exec(ctx, statement, n)
		return err
	}
}

func (v viaRiver) start(ctx context.Context, s *shop) (path, error) {
	if _, err := s.db.ExecContext(ctx, `CREATE TABLE handled (id bigint PRIMARY KEY)`); err != nil {
		return path{}, err
	}
	pool, err := stand.RiverPool(ctx, s.d, s.poolSize())
	if err != nil {
		return path{}, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, job *river.Job[placed]) error { return v.once(ctx, pool, s, job) }))
	const poll = 100 * time.Millisecond
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Workers: workers, Logger: slog.New(slog.DiscardHandler), FetchCooldown: cmp.Or(v.fetch, poll), FetchPollInterval: poll,
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: manyWorkers}},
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
			insertJob := func(tx pgx.Tx) error {
				_, err := client.InsertTx(ctx, tx, e, nil)
				return err
			}
			if !v.beginAlone {
				return afterInsert(ctx, pool, s.insertOrder, e.N, insertJob)
			}
			return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
				if err := execWith(ctx, tx)(s.insertOrder, e.N); err != nil {
					return err
				}
				return insertJob(tx)
			})
		},
		stop: func() error { defer pool.Close(); return client.Stop(ctx) },
	}, nil
}
