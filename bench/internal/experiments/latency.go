package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

func latency() frame.Experiment {
	return frame.Experiment{
		Name:     "latency",
		Question: "How long after the commit is an event published?",
		How: "Events are committed one at a time at a steady rate while the relay runs. A broker call takes no time. " +
			"Measured is the time from the return of the commit to the call of the broker; a publish before the " +
			"return counts as zero. In \"another process\", the recording Outbox shares only the database with the " +
			"relay, which learns of the event by NOTIFY on PostgreSQL and by polling (200 ms) on MariaDB. If the " +
			"writer falls behind its rate, it commits without a pause, so slow commits do not hide delays. River has " +
			"its shortest fetch cooldown, 1 ms; the default is 100 ms.",
		Metric: frame.P99, LowerIsBetter: true, Axis: "events/s asked for", Log: true,
		Cases: func(size frame.Size) (cases []frame.Case) {
			for _, service := range bothServers {
				for _, rate := range frame.Of(size, []int{100}, []int{100}, []int{10, 100, 1000}) {
					cases = append(cases, latencyCase(size, service, rate))
				}
			}
			return cases
		},
	}
}

func latencyCase(size frame.Size, service string, rate int) frame.Case {
	slice := frame.Of(size, 200*time.Millisecond, time.Second, 3*time.Second, 10*time.Second)
	n := max(int(slice.Seconds()*float64(rate)), 10)
	c := frame.Case{Needs: needs(service), Name: fmt.Sprintf("%s, %d/s", service, rate), X: float64(rate)}
	at := func(name string, r run) frame.Side { return frame.Side{Name: service + ": " + name, Run: r} }
	c.Sides = []frame.Side{
		at("InTx", latencySeambus(service, rate, n, inTx, false)),
		at("another process", latencySeambus(service, rate, n, inTx, true)),
		at("forwarder, best", latencyForwarder(service, rate, n, stand.Best(service))),
	}
	if rate != 100 { // all sides are compared at one rate only
		return c
	}
	c.Sides = append(c.Sides,
		at("Committed", latencySeambus(service, rate, n, committed, false)),
		at("bare commit", latencySeambus(service, rate, n, bareCommit, false)),
		at("forwarder", latencyForwarder(service, rate, n, stand.Forwarder{})))
	if service == frame.Postgres {
		c.Sides = append(c.Sides, at("river, best", latencyRiver(service, rate, n, stand.BestRiver())))
	}
	return c
}

// recorder records an event and commits.
type recorder func(ctx context.Context, box *outbox.Outbox, db *sql.DB, n stand.Note) error

func inTx(ctx context.Context, box *outbox.Outbox, _ *sql.DB, n stand.Note) error {
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, notes, n) })
}

func bareCommit(ctx context.Context, box *outbox.Outbox, db *sql.DB, n stand.Note) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	err = box.Record(ctx, tx, notes, n)
	return errors.Join(err, tx.Commit())
}

func committed(ctx context.Context, box *outbox.Outbox, db *sql.DB, n stand.Note) error {
	err := bareCommit(ctx, box, db, n)
	box.Committed()
	return err
}

func latencySeambus(service string, rate, n int, record recorder, otherProcess bool) run {
	return onDatabase(service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		watch := newStopwatch(n)
		listening, err := d.Open()
		if err != nil {
			return nil, err
		}
		var opts []outbox.Option
		if service == frame.Postgres && otherProcess {
			opts = append(opts, pgxoutbox.Listen(listening))
		}
		box, db, err := stand.Outbox(d, watch.broker, opts...)
		if err != nil {
			return nil, err
		}
		writer := box
		if otherProcess {
			if writer, db, err = stand.Outbox(d, new(stand.Broker)); err != nil {
				return nil, err
			}
		}
		relay := stand.Start(ctx, box.Run)
		warm := func() bool { return box.Stats().Published > 0 }
		sample, err := watch.run(ctx, rate, warm, func(note stand.Note) error { return record(ctx, writer, db, note) })
		return sample, errors.Join(err, relay.Stop())
	})
}

func latencyForwarder(service string, rate, n int, f stand.Forwarder) run {
	return onDatabase(service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		watch := newStopwatch(n)
		if err := f.Tables(d); err != nil {
			return nil, err
		}
		db, err := d.Open()
		if err != nil {
			return nil, err
		}
		relay, err := f.Start(ctx, d, watch.broker)
		if err != nil {
			return nil, err
		}
		sample, err := watch.run(ctx, rate, nil, func(note stand.Note) error {
			tx, err := db.BeginTx(ctx, nil)
			if err != nil {
				return err
			}
			pub, err := f.Publisher(service, tx)
			if err == nil {
				env, encodeErr := notes.Encode(ctx, note)
				if err = encodeErr; err == nil {
					err = pub.Publish("notes", env.Message())
				}
			}
			return errors.Join(err, tx.Commit())
		})
		return sample, errors.Join(err, relay.Stop())
	})
}

func latencyRiver(service string, rate, n int, r stand.River) run {
	return onDatabase(service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		watch := newStopwatch(n)
		watch.disorderly = true // River promises no order
		q, err := r.Open(ctx, d, watch.broker)
		if err != nil {
			return nil, err
		}
		defer q.Pool.Close()
		if err := q.Client.Start(ctx); err != nil {
			return nil, err
		}
		sample, err := watch.run(ctx, rate, nil, func(note stand.Note) error {
			return pgx.BeginFunc(ctx, q.Pool, func(tx pgx.Tx) error { return q.Insert(ctx, tx, note) })
		})
		return sample, errors.Join(err, q.Client.Stop(ctx))
	})
}
