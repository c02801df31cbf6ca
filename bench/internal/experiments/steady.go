package experiments

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

// Metrics of the steady run.
const (
	meanRSS   = "mean RSS MiB"
	allTables = "tables MiB"
)

// steadyBacklog is the number of unhandled events at which producers wait. It is large enough for
// the handler never to wait for them.
const steadyBacklog = 2000

func steady() frame.Experiment {
	return frame.Experiment{
		Name:     "steady",
		Question: "Do rate, memory and tables stay the same in a long run?",
		How: "The workload of \"wholepath\" with `Handle` runs for 20 minutes without a break. Producers wait while 2,000 events are not handled yet. " +
			"Outbox, log and inbox have a retention of one minute, and the inbox sweeps every minute. The server's autovacuum has its defaults. " +
			"Each line is a quarter of the run. Memory and sizes are read 60 times in a quarter. A size is the largest of these, with indexes and free " +
			"space, and \"tables\" are all tables of Seambus. They fill during the first quarter, so the last is compared with the second: " +
			"tables from which nothing is deleted would have the ratio 2. At the end each order must have exactly one invoice.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate, Once: true,
		Cases: func(size frame.Size) []frame.Case {
			r := &steadyRun{
				quarter:   frame.Of(size, 250*time.Millisecond, 5*time.Second, 5*time.Minute, 15*time.Minute),
				retention: frame.Of(size, time.Second, time.Second, time.Minute),
				readings:  frame.Of(size, 2, 10, 60),
			}
			// The sides are parts of one run, so they need their order and only one round.
			return []frame.Case{{Name: "postgres", Prepare: r.start, Sides: []frame.Side{
				{Name: "quarter 1", Run: r.watch}, {Name: "quarter 2", Run: r.watch}, {Name: "quarter 3", Run: r.watch}, {Name: "quarter 4", Run: r.finish},
			}}}
		},
	}
}

type steadyRun struct {
	quarter, retention time.Duration
	readings           int // in a quarter

	shop    *shop
	enough  context.CancelFunc // ends the producers
	soldOut chan error
}

func (r *steadyRun) start(ctx context.Context) (undo func(), err error) {
	d, err := stand.NewDatabase(ctx, frame.Postgres)
	if err != nil {
		return nil, err
	}
	s := &shop{d: d}
	if err := s.open(ctx, viaSeambus{retention: r.retention}.onSQL, producers); err != nil {
		d.Close()
		return nil, err
	}
	selling, enough := context.WithCancel(ctx)
	r.shop, r.enough, r.soldOut = s, enough, make(chan error, 1)
	go func() {
		r.soldOut <- s.sell(ctx, func(int) bool {
			for s.placed.Load()-s.calls.Load() > steadyBacklog && selling.Err() == nil {
				time.Sleep(20 * time.Millisecond)
			}
			return selling.Err() == nil
		})
	}()
	return func() { enough(); d.Close() }, nil
}

// watch measures the next quarter.
func (r *steadyRun) watch(ctx context.Context) (frame.Sample, error) {
	sample := frame.Sample{}
	began, before := time.Now(), r.shop.calls.Load()
	for i := range r.readings {
		select {
		case err := <-r.soldOut:
			return nil, errors.Join(errors.New("the producers have stopped"), err)
		case <-time.After(time.Until(began.Add(r.quarter * time.Duration(i+1) / time.Duration(r.readings)))):
		}
		sample[meanRSS] += frame.Resident() / float64(r.readings)
		if err := errors.Join(r.shop.failed(), r.readSizes(ctx, sample)); err != nil {
			return nil, err
		}
	}
	sample[frame.Rate] = float64(r.shop.calls.Load()-before) / time.Since(began).Seconds()
	return sample, nil
}

// readSizes keeps the largest size of each table in sample. The rows show whether a table grows
// because too few are deleted, or because their space is not used again.
func (r *steadyRun) readSizes(ctx context.Context, sample frame.Sample) error {
	rows, err := r.shop.db.QueryContext(ctx, `SELECT substr(relname, length('seambus_') + 1), pg_total_relation_size(relid) / 1048576.0, n_tup_ins - n_tup_del
FROM pg_stat_user_tables WHERE schemaname = current_schema() AND relname LIKE 'seambus%'`)
	if err != nil {
		return err
	}
	keep := func(metric string, value float64) { sample[metric] = max(sample[metric], value) }
	var all float64
	for rows.Next() {
		var table string
		var size, live float64
		if err := rows.Scan(&table, &size, &live); err != nil {
			return errors.Join(err, rows.Close())
		}
		if all += size; table == "outbox" || table == "log" || table == "inbox" {
			keep(table+" MiB", size)
			keep(table+" rows", live)
		}
	}
	keep(allTables, all)
	return errors.Join(rows.Err(), rows.Close())
}

// finish measures the last quarter and checks the whole run.
func (r *steadyRun) finish(ctx context.Context) (frame.Sample, error) {
	sample, err := r.watch(ctx)
	if err != nil {
		return nil, err
	}
	r.enough()
	return sample, errors.Join(<-r.soldOut, r.shop.close(ctx))
}
