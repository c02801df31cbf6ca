package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/examples/fulfillment/chaos"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

const (
	// maxLag limits how far the producer may be ahead of the relay, so that memory stays bounded.
	maxLag = 4000
	// settleTimeout limits how long the end of a run may take without any progress.
	settleTimeout = time.Minute
)

// source provides order changes.
type source interface {
	Next() (monolith.Line, error)
	Close() error
}

func (a *app) source() (source, error) {
	if a.options.input == "" {
		return monolith.NewGenerator(a.options.seed, a.options.orders), nil
	}
	return monolith.OpenInput(a.options.input)
}

// run replays the source and returns the report. When stop ends, run accepts no more changes and
// finishes the recorded ones.
func (a *app) run(ctx, stop context.Context, src source, show *progress) (*report.Report, error) {
	sides, err := a.start(ctx)
	if err != nil {
		return nil, err
	}
	began := time.Now()
	err = a.produce(ctx, stop, src, show)
	if settleErr := a.settle(ctx, show); err == nil {
		err = settleErr
	}
	took := time.Since(began)
	show.end()
	if err = errors.Join(err, sides.stop()); err != nil {
		return nil, err
	}
	return a.report(ctx, took)
}

// report returns the figures from the databases and the counters.
func (a *app) report(ctx context.Context, took time.Duration) (*report.Report, error) {
	in := a.service.Inbox().Stats()
	r := &report.Report{
		Delivered: a.clock.delivered.Load(), Interrupted: a.clock.interrupted.Load(), Duplicates: in.Duplicates, Stale: in.Stale,
		Chaos: map[chaos.Kind]int{}, CommitToApplied: a.clock.latency(),
		AllRefused: a.refused.Load() > 0 && a.valid.Load() == 0,
	}
	if a.faults != nil {
		r.Chaos = a.faults.Counts()
	}
	r.EventsPerSecond = float64(in.Handled) / took.Seconds()
	places := a.databases()
	if a.monolith != nil {
		places.Keys = a.monolith.Keys()
	}
	return r, r.Query(ctx, a.db.DB, places)
}

// produce makes the changes in the monolith, with one transaction for each. All changes of an order
// belong to the same producer, which keeps their sequence.
func (a *app) produce(ctx, stop context.Context, src source, show *progress) error {
	group, ctx := errgroup.WithContext(ctx)
	work := make([]chan monolith.Line, a.options.producers)
	for i := range work {
		work[i] = make(chan monolith.Line, 100)
		group.Go(func() error {
			for line := range work[i] {
				if err := a.change(ctx, line, show); err != nil {
					return fmt.Errorf("%s: %w", line.ID, err)
				}
			}
			return nil
		})
	}
	err := a.distribute(ctx, stop, src, work)
	for _, lines := range work {
		close(lines)
	}
	err = errors.Join(group.Wait(), err)
	if err == nil && stop.Err() != nil {
		show.sayf("interrupted: finishing what has been recorded")
	}
	return err
}

// distribute gives the lines of src to the producers, until its end or until stop ends.
func (a *app) distribute(ctx, stop context.Context, src source, work []chan monolith.Line) error {
	for stop.Err() == nil && ctx.Err() == nil {
		line, err := src.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		select {
		case work[uint64(line.Event.OrderID)%uint64(len(work))] <- line:
		case <-ctx.Done(): // a producer has failed
		}
		if err := a.keepPace(ctx, stop); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// refuse stores a line that cannot be recorded as a dead letter. Any other error stops the run.
func (a *app) refuse(ctx context.Context, line monolith.Line, show *progress) error {
	switch {
	case line.Err == nil:
		return nil
	case !errors.Is(line.Err, monolith.ErrLine) && !errors.Is(line.Err, event.ErrInvalid) && !errors.Is(line.Err, transport.ErrTooLarge):
		return line.Err
	}
	show.sayf("refused %s: %v", line.ID, line.Err)
	return a.owner().Refuse(ctx, line.ID, line.Raw, line.Err)
}

// change makes one change. A line that cannot be recorded becomes a dead letter.
func (a *app) change(ctx context.Context, line monolith.Line, show *progress) error {
	if line.Err == nil {
		a.clock.commits(line.Event.ID)
		line.Err = a.owner().Change(ctx, line.Event)
	}
	if line.Err == nil && a.faults != nil && a.faults.Strikes(chaos.ProducerRetry, line.Event.ID) {
		line.Err = a.owner().Change(ctx, line.Event)
	}
	invalid := line.Event.Validate()
	if invalid != nil && line.Err == nil && a.options.input != "" {
		show.sayf("sent %s, but the service will refuse it: %v", line.ID, invalid) // the service does not know the line
	}
	if invalid != nil || line.Err != nil {
		a.refused.Add(1)
	} else {
		a.valid.Add(1)
	}
	show.add()
	return a.refuse(ctx, line, show)
}

// keepPace blocks while the relay is far behind. It first looks at this process's counters, which
// is fast. They do not include rows that another process published, so it asks the database if they
// seem too high.
func (a *app) keepPace(ctx, stop context.Context) error {
	if a.php != nil {
		return nil // its Change blocks if too many messages are waiting
	}
	for stop.Err() == nil {
		s := a.monolith.Outbox().Stats()
		if s.Recorded-s.Published-a.otherRows < maxLag {
			return nil
		}
		d, err := a.monolith.Outbox().Depth(ctx)
		if err != nil {
			return err
		}
		if waiting := d.Pending + d.Held; waiting < maxLag/2 {
			a.otherRows = max(s.Recorded-s.Published-waiting, 0)
			return nil
		}
		if err := pause(ctx, 5*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// settle waits until every recorded event was published and received.
func (a *app) settle(ctx context.Context, show *progress) error {
	moved, last := time.Now(), ""
	delivered := int64(-1)
	for {
		before, err := a.unsent(ctx)
		if err != nil {
			return err
		}
		after, err := a.service.Outbox().Depth(ctx)
		if err != nil {
			return err
		}
		held, previously := int64(0), delivered
		delivered = a.clock.delivered.Load()
		if before+after.Pending+after.Held == 0 && delivered == previously { // earlier, the comparison would only slow the handlers down
			if held, err = a.inTransit(ctx); err != nil {
				return err
			}
			if held == 0 {
				return nil
			}
		}
		now := fmt.Sprint(before, after, held, delivered)
		if now != last {
			moved, last = time.Now(), now
		}
		if time.Since(moved) > settleTimeout {
			show.sayf("no progress for %v: unpublished events of the monolith %d, of the service %+v; in transit %d", settleTimeout, before, after, held)
			return nil
		}
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// inTransit returns the number of events that are on the broker, or wait in an inbox for a retry.
func (a *app) inTransit(ctx context.Context) (int64, error) {
	if n, err := a.onBroker(ctx); err != nil || n > 0 {
		return n, err
	}
	return report.Retrying(ctx, a.db.DB, a.databases())
}

// onBroker returns the number of events on the broker. Only the memory transport can count them,
// so for other brokers the databases are compared.
func (a *app) onBroker(ctx context.Context) (int64, error) {
	if m, ok := a.broker.(*memory.Transport); ok {
		return int64(m.Held()), nil
	}
	return report.InTransit(ctx, a.db.DB, a.databases())
}

func pause(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
