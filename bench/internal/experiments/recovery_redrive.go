package experiments

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

func recoveryRedrive() frame.Experiment {
	return frame.Experiment{
		Name:     "recovery-redrive",
		Question: "How fast are redriven letters handled, beside a live backlog?",
		How: "5,000 events of 500 bytes pass the transport sql to a handler that writes nothing. The process has the README's setup. " +
			"The clock of a redrive runs from the order to the last call. The clock of the live backlog runs from the `Record` of all events " +
			"to the last call. In the first case each event is a letter with its own key. In the second case there are 1,000 letters, and " +
			"four events are held behind each. Each event must be handled once, and in its order.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			events := frame.Of(size, 50, 2000, 5000, 50_000)
			of := func(name string, keys int) frame.Case {
				r := recovery{events: events, keys: keys}
				return frame.Case{Name: name, Sides: []frame.Side{
					{Name: "redrive, " + name, Run: onDatabase(frame.Postgres, r.redrive)},
					{Name: "live, " + name, Run: onDatabase(frame.Postgres, r.live(transportSQL))},
				}}
			}
			return []frame.Case{of("letters", events), of("held events", events/5)}
		},
	}
}

// recovery is a number of orders that are divided among keys.
type recovery struct{ events, keys int }

// recoverer is a service whose handler checks the order of each key.
type recoverer struct {
	recovery
	*stand.Running

	app          *seambus.App
	meter        *shop
	broken       atomic.Bool // the handler gives each event up
	next         []atomic.Int64
	calls, wrong atomic.Int64
}

func (r recovery) start(ctx context.Context, d *stand.Database, transport string) (*recoverer, error) {
	db, err := d.OpenSized(1)
	if err != nil {
		return nil, err
	}
	app, err := openAsReadme(ctx, d, transport, config.WithLogger(slog.New(slog.DiscardHandler))) // each letter is an error in the log
	if err != nil {
		return nil, err
	}
	s := &recoverer{recovery: r, app: app, meter: &shop{d: d, db: db}, next: make([]atomic.Int64, r.keys)}
	bus.Handle(app.Bus(), ordersTopic, "billing", func(_ context.Context, e placed) error {
		if s.broken.Load() {
			return bus.Permanent(errors.New("unknown currency"))
		}
		if s.next[e.N%r.keys].Add(1) != int64(e.N/r.keys)+1 {
			s.wrong.Add(1)
		}
		s.calls.Add(1)
		return nil
	})
	s.Running = stand.Start(ctx, app.Run)
	return s, s.Await(app.Bus().Ready())
}

// record commits all events in one transaction.
func (r recovery) record(ctx context.Context, app *seambus.App) error {
	events := make([]event.Event, r.events)
	for n := range events {
		events[n] = order(n).among(r.keys)
	}
	box := app.Outbox("default")
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, ordersTopic, events...) })
}

// measure returns the rate from the start of begin to the last call, and stops the service.
func (s *recoverer) measure(ctx context.Context, begin func() error) (frame.Sample, error) {
	var early int64 // calls before the clock starts
	sample, err := s.meter.measure(ctx, s.events, func() error {
		early = s.calls.Load()
		if err := begin(); err != nil {
			return err
		}
		return reach("handled", s.events, time.Millisecond, func() (int, error) { return int(s.calls.Load()), nil })
	})
	if err == nil {
		sample[frame.Rate] *= 1 - float64(early)/float64(s.events)
	}
	if err = errors.Join(err, s.Stop()); err == nil && s.wrong.Load() > 0 {
		err = fmt.Errorf("%d events came twice or out of order", s.wrong.Load())
	}
	return sample, err
}

// reach waits until count returns want. It fails after a minute without progress.
func reach(what string, want int, poll time.Duration, count func() (int, error)) error {
	for last, since := 0, time.Now(); ; time.Sleep(poll) {
		switch n, err := count(); {
		case err != nil || n >= want:
			return err
		case n > last:
			last, since = n, time.Now()
		case time.Since(since) > time.Minute:
			return fmt.Errorf("%d of %d events %s, and none in the last minute", n, want, what)
		}
	}
}

func (r recovery) live(transport string) func(context.Context, *stand.Database) (frame.Sample, error) {
	return func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		s, err := r.start(ctx, d, transport)
		if err != nil {
			return nil, err
		}
		return s.measure(ctx, func() error { return r.record(ctx, s.app) })
	}
}

func (r recovery) redrive(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	s, err := r.start(ctx, d, transportSQL)
	if err != nil {
		return nil, err
	}
	s.broken.Store(true)
	if err = r.record(ctx, s.app); err == nil {
		err = reach("stored", r.events, 50*time.Millisecond, func() (n int, err error) {
			err = s.app.DB("main").QueryRowContext(ctx, `SELECT count(*) FROM seambus_parked`).Scan(&n)
			return n, err
		})
	}
	if err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	s.broken.Store(false)
	return s.measure(ctx, func() error {
		_, err := s.app.Inbox().Redrive(ctx, inbox.Order{By: "ada", Why: "the currency is known"})
		return err
	})
}
