package experiments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"

	"github.com/seambus/seambus/bench/internal/stand"
)

// viaRiver inserts a job for each group in the order's transaction. River fetches at most one job for
// each free worker, and then waits for its cooldown. So workers and fetch limit its rate.
type viaRiver struct {
	once     riverOnce
	bySQL    bool          // the producer inserts the jobs with its own SQL
	lz4      bool          // compresses the jobs' arguments as Seambus compresses payloads
	fetch    time.Duration // the cooldown; default 100 ms
	poll     time.Duration // default 100 ms
	workers  int           // default 500
	defaults bool          // River's own cooldown and poll, and the 100 workers of its guide
}

// shortFetch is a cooldown that limits no rate.
const shortFetch = 10 * time.Millisecond

// inSQL returns River with one round trip for the producer, and one for the worker. This producer
// sends no notification, so River polls after each cooldown.
func (v viaRiver) inSQL() viaRiver {
	fetch := min(cmp.Or(v.fetch, shortFetch), shortFetch)
	return viaRiver{once: inOneTrip, bySQL: true, fetch: fetch, poll: fetch, workers: 2000}
}

func (v viaRiver) config(workers *river.Workers) *river.Config {
	c, count := &river.Config{Workers: workers, Logger: slog.New(slog.DiscardHandler)}, 100
	if !v.defaults {
		const usual = 100 * time.Millisecond
		c.FetchCooldown, c.FetchPollInterval, count = cmp.Or(v.fetch, usual), cmp.Or(v.poll, usual), cmp.Or(v.workers, 500)
	}
	c.Queues = map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: count}}
	return c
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

// inOneTrip sends the job's id and the invoice as one batch, which commits by itself. A known id fails the
// whole batch.
func inOneTrip(ctx context.Context, pool *pgxpool.Pool, s *shop, job *river.Job[placed]) error {
	var q pgx.Batch
	q.Queue(`INSERT INTO handled VALUES ($1)`, job.ID)
	s.billInto(&q, job.Args)
	err := pool.SendBatch(ctx, &q).Close()
	if known, ok := errors.AsType[*pgconn.PgError](err); ok && known.ConstraintName == "handled_pkey" {
		return nil
	}
	return err
}

func execWith(ctx context.Context, tx pgx.Tx) txExec {
	return func(statement string, n int) error {
		_, err := tx.Exec(ctx, statement, n)
		return err
	}
}

// open creates the tables and the client, and starts no worker. The caller closes the pool.
func (v viaRiver) open(ctx context.Context, s *shop) (*jobQueue, error) {
	pool, err := stand.RiverPool(ctx, s.d, s.poolSize())
	if err != nil {
		return nil, err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, job *river.Job[placed]) error { return v.once(ctx, pool, s, job) }))
	client, clientErr := river.NewClient(riverpgxv5.New(pool), v.config(workers))
	_, err = pool.Exec(ctx, `CREATE TABLE IF NOT EXISTS handled (id bigint PRIMARY KEY)`)
	if err == nil && v.lz4 {
		_, err = pool.Exec(ctx, `ALTER TABLE river_job ALTER COLUMN args SET COMPRESSION lz4`)
	}
	if err := errors.Join(clientErr, err); err != nil {
		pool.Close()
		return nil, err
	}
	return &jobQueue{shop: s, pool: pool, client: client, stop: func() error { return client.Stop(ctx) }}, nil
}

func (v viaRiver) start(ctx context.Context, s *shop) (path, error) {
	q, err := v.open(ctx, s)
	if err != nil {
		return path{}, err
	}
	if err := q.resume(ctx); err != nil {
		q.pool.Close()
		return path{}, err
	}
	place := q.place
	if v.bySQL {
		place = q.placeBySQL
	}
	return path{
		halves: q,
		place:  func(e placed) error { return place(ctx, e) },
		stop:   func() error { defer q.pool.Close(); return q.pause() },
	}, nil
}

// jobQueue is a service with River.
type jobQueue struct {
	shop   *shop
	pool   *pgxpool.Pool
	client *river.Client[pgx.Tx]
	stop   func() error
}

// place needs three round trips, the fewest that River's API allows.
func (q *jobQueue) place(ctx context.Context, e placed) error {
	return afterInsert(ctx, q.pool, q.shop.insertOrder, e.N, func(tx pgx.Tx) error {
		_, err := q.client.InsertManyTx(ctx, tx, q.jobs(e))
		return err
	})
}

func (q *jobQueue) jobs(events ...placed) (jobs []river.InsertManyParams) {
	for _, e := range events {
		for group := range q.shop.groupCount() {
			jobs = append(jobs, river.InsertManyParams{Args: e.of(group)})
		}
	}
	return jobs
}

const (
	insertJob  = `INSERT INTO river_job (args, kind, max_attempts) VALUES ($1, 'order_placed', 25)`
	insertJobs = `INSERT INTO river_job (args, kind, max_attempts) SELECT unnest($1::jsonb[]), 'order_placed', 25`
)

// placeBySQL sends the order and its jobs as one batch, which commits by itself.
func (q *jobQueue) placeBySQL(ctx context.Context, e placed) error {
	var args []string
	for _, job := range q.jobs(e) {
		text, err := json.Marshal(job.Args)
		if err != nil {
			return err
		}
		args = append(args, string(text))
	}
	var b pgx.Batch
	b.Queue(q.shop.insertOrder, e.N)
	if len(args) == 1 {
		b.Queue(insertJob, args[0])
	} else {
		b.Queue(insertJobs, args)
	}
	return q.pool.SendBatch(ctx, &b).Close()
}

func (q *jobQueue) pause() error { return q.stop() }

func (q *jobQueue) resume(ctx context.Context) error { return q.client.Start(ctx) }

func (q *jobQueue) table() string { return "river_job" }

func (q *jobQueue) fill(ctx context.Context, events []placed) error {
	for some := range slices.Chunk(events, 2000) {
		if _, err := q.client.InsertManyFast(ctx, q.jobs(some...)); err != nil {
			return err
		}
	}
	return nil
}
