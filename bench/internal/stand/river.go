package stand

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/seambus/seambus/bench/internal/frame"
)

// job is an event as a River job.
type job struct{ Note }

// Kind returns the name of the job type.
func (job) Kind() string { return "note" }

// worker passes jobs to the broker, one per call.
type worker struct {
	river.WorkerDefaults[job]
	broker *Broker
}

// Work implements river.Worker.
func (w *worker) Work(_ context.Context, j *river.Job[job]) error {
	w.broker.Take(j.Args.Name)
	return nil
}

// River holds settings of River, which works jobs in any order. Zero fields mean the defaults.
type River struct {
	Workers int           // 100
	Fetch   time.Duration // 100 ms cooldown, and polling as often
}

// BestRiver returns the settings with the highest rate of completed jobs. A sweep over many
// settings found them.
func BestRiver() River { return River{Workers: 500, Fetch: time.Millisecond} }

// RiverQueue is a River client and its database.
type RiverQueue struct {
	Client *river.Client[pgx.Tx]
	Pool   *pgxpool.Pool
}

// RiverPool creates River's tables in d and returns a pool with that many connections.
func RiverPool(ctx context.Context, d *Database, connections int32) (*pgxpool.Pool, error) {
	if d.Service != frame.Postgres {
		return nil, errors.New("River runs on PostgreSQL")
	}
	pool, err := d.PgxPool(ctx, connections)
	if err != nil {
		return nil, err
	}
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: silent})
	if err == nil {
		_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	}
	if err != nil {
		pool.Close()
		return nil, err
	}
	return pool, nil
}

var silent = slog.New(slog.DiscardHandler)

// Open creates River's tables in d and returns a client whose jobs go to the broker.
func (r River) Open(ctx context.Context, d *Database, to *Broker) (*RiverQueue, error) {
	pool, err := RiverPool(ctx, d, 20)
	if err != nil {
		return nil, err
	}
	q := &RiverQueue{Pool: pool}
	workers := river.NewWorkers()
	river.AddWorker(workers, &worker{broker: to})
	if r.Workers == 0 {
		r.Workers = 100
	}
	q.Client, err = river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues:  map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: r.Workers}},
		Workers: workers, Logger: silent, FetchCooldown: r.Fetch, FetchPollInterval: r.Fetch,
	})
	return q, err
}

// Fill inserts n events.
func (q *RiverQueue) Fill(ctx context.Context, n, keys int) error {
	for from := 0; from < n; from += 1000 {
		jobs := make([]river.InsertManyParams, min(1000, n-from))
		for i := range jobs {
			jobs[i].Args = job{NewNote(from+i, keys)}
		}
		if _, err := q.Client.InsertManyFast(ctx, jobs); err != nil {
			return err
		}
	}
	_, err := q.Pool.Exec(ctx, "VACUUM ANALYZE river_job")
	return err
}

// Insert inserts an event in a transaction.
func (q *RiverQueue) Insert(ctx context.Context, tx pgx.Tx, n Note) error {
	_, err := q.Client.InsertTx(ctx, tx, job{n}, nil)
	return err
}

// Close stops the client and closes the pool.
func (q *RiverQueue) Close(ctx context.Context) error {
	err := q.Client.Stop(ctx)
	q.Pool.Close()
	return err
}
