package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

const (
	watchInterval = 40 * time.Millisecond // 25 events a second; 100 would fill two cores

	addedTrips = "added round trips/s"
	aloneTrips = "round trips/s with only a watcher"
)

func watchLatency() frame.Experiment {
	return frame.Experiment{
		Name:     "watch-latency",
		Question: "How much later than a handler does a watcher get an event, with ten processes?",
		How: "Ten processes of one service run on the transport sql, each with a pool of 6 connections. Either each has a watcher and gets all events, " +
			"or each has a handler and gets a part. Another process commits 25 orders a second with their events, and relays them. After 1.6 seconds, " +
			"2.4 seconds are measured: the time from when an order is due until the handler or watcher is called. All calls in all processes count.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P50,
		Cases: func(size frame.Size) []frame.Case {
			w := watchLoad{processes: frame.Of(size, 2, 10, 10), first: frame.Of(size, 5, 40, 40, 250), events: frame.Of(size, 10, 30, 60, 500)}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{w.side("watcher", role{Watches: true}), w.side("handler", role{Handles: true})}}}
		},
	}
}

// watchLoad describes a run with several processes. The first events are not measured.
type watchLoad struct{ processes, first, events int }

func (w watchLoad) side(name string, r role) frame.Side {
	return frame.Side{Name: name, Run: onDatabase(frame.Postgres, func(ctx context.Context, d *stand.Database) (_ frame.Sample, err error) {
		s := &shop{load: load{pool: replicaPool}, d: d}
		if err := s.createTables(ctx); err != nil {
			return nil, err
		}
		connect := func(db *sql.DB) (transport.Transport, error) { return sqllog.New(ctx, db, sqllog.WithMigrate()) }
		producer, err := viaSeambus{}.on(ctx, s, connect, false)
		if err != nil {
			return nil, err
		}
		all, err := startReplicas(ctx, replicaPlan{Role: r, DSN: d.DSN}, w.processes)
		defer func() { err = errors.Join(err, all.stop(), producer.stop()) }()
		if err != nil {
			return nil, err
		}
		busy := make(chan float64, 1)
		time.AfterFunc(time.Duration(w.first)*watchInterval, func() { busy <- frame.Busy(time.Duration(w.events) * watchInterval) })
		due, err := w.place(producer)
		if err != nil {
			return nil, err
		}
		each := 1
		if r.Watches {
			each = w.processes
		}
		calls, err := all.await(len(due), each)
		var took []time.Duration
		for _, c := range calls {
			if c.N >= w.first {
				took = append(took, c.At.Sub(due[c.N]))
			}
		}
		return frame.Percentiles(took).With(frame.Sample{"machine busy %": 100 * <-busy}), err
	})}
}

// place commits orders at even intervals, and returns when each was due.
func (w watchLoad) place(producer path) ([]time.Time, error) {
	due, errs := make([]time.Time, w.first+w.events), make([]error, w.first+w.events)
	var placing sync.WaitGroup
	began := time.Now()
	for n := range due {
		due[n] = began.Add(time.Duration(n) * watchInterval)
		time.Sleep(time.Until(due[n]))
		placing.Go(func() { errs[n] = producer.place(order(n)) })
	}
	placing.Wait()
	return due, errors.Join(errs...)
}

func watchIdle() frame.Experiment {
	return frame.Experiment{
		Name:     "watch-idle",
		Question: "What does a watcher add to a process while no event arrives?",
		How: "Three services with an inbox run at once on the transport sql, each in its own schema: one has a handler, one a watcher, and one both. " +
			"After a pause of 3 seconds, the round trips on all their connections are counted for 15 seconds. What a watcher adds is the " +
			"difference between the third and the first: its reader, its connection for notifications, and its group in transport and inbox. " +
			"It is small, because two subscriptions share statements that one runs alone; a negative difference counts as 0. " +
			"Rarer work is not in this time, such as the deletion of old copies once a minute.",
		Needs:  []string{frame.Postgres},
		Metric: addedTrips,
		Cases: func(size frame.Size) []frame.Case {
			// 15 seconds are a multiple of the intervals of leases and listeners, so their phase does not matter.
			length := frame.Of(size, 250*time.Millisecond, 15*time.Second, 15*time.Second, 2*time.Minute)
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{{Name: "seambus", Run: func(ctx context.Context) (frame.Sample, error) {
				var rates [3]float64
				var errs [3]error
				var services sync.WaitGroup
				for i, r := range []role{{Handles: true}, {Watches: true}, {Handles: true, Watches: true}} {
					services.Go(func() { rates[i], errs[i] = r.idleTrips(ctx, length) })
				}
				services.Wait()
				return frame.Sample{addedTrips: max(0, math.Round(10*(rates[2]-rates[0]))/10), aloneTrips: rates[1]}, errors.Join(errs[:]...)
			}}}}}
		},
	}
}

// idleTrips returns the round trips a second of an idle service. It then checks that an event still arrives.
func (r role) idleTrips(ctx context.Context, length time.Duration) (_ float64, err error) {
	d, err := stand.NewDatabase(ctx, frame.Postgres)
	if err != nil {
		return 0, err
	}
	defer d.Close()
	d.Link = new(stand.Link)
	called := make(chan struct{}, 2)
	b, stop, err := r.start(ctx, d, func(placed) { called <- struct{}{} })
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, stop()) }()
	time.Sleep(length / 5)
	before, began := d.Link.Trips(), time.Now()
	time.Sleep(length)
	rate := float64(d.Link.Trips()-before) / time.Since(began).Seconds()
	if err := b.Publish(ctx, ordersTopic, placed{}); err != nil {
		return 0, err
	}
	select {
	case <-called:
		return rate, nil
	case <-time.After(time.Minute):
		return 0, fmt.Errorf("the idle service %+v got no event in a minute", r)
	}
}
