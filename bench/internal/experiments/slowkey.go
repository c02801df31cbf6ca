package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/sqllog"
)

func slowKey() frame.Experiment {
	return frame.Experiment{
		Name:     "slow-key",
		Question: "What is the latency of healthy keys while one key has a backlog of slow events?",
		How: "Seambus with its defaults on the `sql` transport. One key has 1,500 events of 2 kB, and its handler takes a second for each. As soon as they " +
			"are published, 1,000 events with other keys are recorded in the same topic, 100 per second. Latency is the time from the start of an event's " +
			"transaction until its handler is called, so it includes the time in which the slow key is detected and moved into the inbox. The other " +
			"side has no slow key. A run fails if an event has not arrived 30 seconds after the last one was recorded.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P99,
		Cases: func(size frame.Size) []frame.Case {
			healthy := frame.Of(size, 20, 500, 1000)
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				{Name: "without a slow key", Run: besideSlowKey(0, healthy)},
				{Name: "beside a slow key", Run: besideSlowKey(frame.Of(size, 20, 1500, 1500), healthy)},
			}}}
		},
	}
}

// webhook is an event for a customer. Sent is when its transaction began.
type webhook struct {
	Customer, Body string
	Sent           time.Time
}

// EventType is the wire name.
func (webhook) EventType() string { return "webhook" }

// PartitionKey returns the key.
func (e webhook) PartitionKey() string { return e.Customer }

var webhooksTopic = event.NewTopic("webhooks", webhook{})

const slowCustomer = "slow"

func besideSlowKey(backlog, healthy int) run {
	return onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		db, err := d.OpenAsService(ctx, connections)
		if err != nil {
			return nil, err
		}
		tr, err := sqllog.New(ctx, db, sqllog.WithMigrate())
		if err != nil {
			return nil, err
		}
		defer func() { _ = tr.Close() }()
		box, in, err := newBoxes(db, tr)
		if err != nil {
			return nil, err
		}
		service, err := bus.New(tr, bus.WithInbox(in), bus.WithOutbox(box))
		if err != nil {
			return nil, err
		}
		arrived := make(chan time.Duration, 2*healthy)
		bus.Handle(service, webhooksTopic, "sender", func(_ context.Context, e webhook) error {
			if e.Customer == slowCustomer {
				time.Sleep(time.Second)
			} else {
				arrived <- time.Since(e.Sent)
			}
			return nil
		})
		stop, err := runBus(ctx, service, 0)
		if err != nil {
			return nil, err
		}
		var latencies []time.Duration
		if err = recordWebhooks(ctx, box, backlog, healthy); err == nil {
			latencies, err = collectLatencies(arrived, healthy)
		}
		return frame.Percentiles(latencies), errors.Join(err, stop())
	})
}

// recordWebhooks records the slow key's backlog, waits until it is published, and then records the healthy events.
func recordWebhooks(ctx context.Context, box *outbox.Outbox, backlog, healthy int) (err error) {
	record := func(customer string) error {
		e := webhook{Customer: customer, Body: letters()[:2000], Sent: time.Now()}
		return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, webhooksTopic, e) })
	}
	if backlog > 0 {
		slow := slices.Repeat([]event.Event{webhook{Customer: slowCustomer, Body: letters()[:2000]}}, backlog)
		err = box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, webhooksTopic, slow...) })
	}
	for err == nil && int(box.Stats().Published) < backlog {
		time.Sleep(10 * time.Millisecond)
		err = ctx.Err()
	}
	began := time.Now()
	for n := 0; n < healthy && err == nil; n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * 10 * time.Millisecond)))
		err = record(fmt.Sprint("customer-", n))
	}
	return err
}

func collectLatencies(arrived <-chan time.Duration, n int) (latencies []time.Duration, _ error) {
	timeout := time.After(30 * time.Second)
	for len(latencies) < n {
		select {
		case latency := <-arrived:
			latencies = append(latencies, latency)
		case <-timeout:
			return nil, fmt.Errorf("%d of %d events of healthy keys have not arrived", n-len(latencies), n)
		}
	}
	return latencies, nil
}
