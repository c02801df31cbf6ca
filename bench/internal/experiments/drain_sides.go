package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/outbox"
)

// drainSeambus empties this project's outbox.
func drainSeambus(service string, k brokerKind, rows int, opts ...outbox.Option) run {
	return onDatabase(service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		if err := stand.Fill(ctx, d, "notes", rows, stand.Keys); err != nil {
			return nil, err
		}
		broker := k.broker(rows)
		box, db, err := stand.Outbox(d, broker, opts...)
		if err != nil {
			return nil, err
		}
		meter, began := frame.Start(), time.Now()
		relay := stand.Start(ctx, box.Run)
		err = broker.Await(ctx)
		sample := meter.Stop(rows)
		sample[frame.Calls] = float64(broker.Calls()) / float64(rows)
		err = errors.Join(err, relay.Stop())
		sample[frame.Marked] = float64(rows) / time.Since(began).Seconds()
		if err == nil {
			err = broker.Check(true)
		}
		if err == nil {
			err = left(ctx, db, rows)
		}
		return sample, err
	})
}

// left returns an error unless all rows were marked as published or deleted.
func left(ctx context.Context, db *sql.DB, rows int) error {
	var marked, others int
	err := db.QueryRowContext(ctx, stand.States).Scan(&marked, &others)
	if err == nil && (others != 0 || marked != rows && marked != 0) {
		err = fmt.Errorf("%d rows are marked as published and %d are not, want %d or none, and 0", marked, others, rows)
	}
	return err
}

// drainForwarder empties watermill-sql's table.
func drainForwarder(service string, k brokerKind, rows int, f stand.Forwarder) run {
	return onDatabase(service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		if err := f.Fill(ctx, d, "notes", rows, stand.Keys); err != nil {
			return nil, err
		}
		if err := f.Tables(d); err != nil { // before the clock starts
			return nil, err
		}
		broker := k.broker(rows)
		meter, began := frame.Start(), time.Now()
		relay, err := f.Start(ctx, d, broker)
		if err != nil {
			return nil, err
		}
		err = broker.Await(ctx)
		sample := meter.Stop(rows)
		sample[frame.Calls] = float64(broker.Calls()) / float64(rows)
		err = errors.Join(err, relay.Stop())
		sample[frame.Marked] = float64(rows) / time.Since(began).Seconds()
		return sample, errors.Join(err, broker.Check(true))
	})
}

// drainRiver works jobs that were inserted before the clock starts.
func drainRiver(service string, k brokerKind, rows int, r stand.River) run {
	return onDatabase(service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		broker := k.broker(rows)
		q, err := r.Open(ctx, d, broker)
		if err != nil {
			return nil, err
		}
		defer q.Pool.Close()
		if err := q.Fill(ctx, rows, stand.Keys); err != nil {
			return nil, err
		}
		meter := frame.Start()
		if err := q.Client.Start(ctx); err != nil {
			return nil, err
		}
		err = broker.Await(ctx)
		sample := meter.Stop(rows)
		sample[frame.Calls] = float64(broker.Calls()) / float64(rows)
		return sample, errors.Join(err, q.Client.Stop(ctx), broker.Check(false))
	})
}
