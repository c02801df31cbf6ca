package experiments

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/inbox"
)

func recoveryBackfill() frame.Experiment {
	return frame.Experiment{
		Name:     "recovery-backfill",
		Question: "How fast does a new group handle past events, beside a live backlog?",
		How: "5,000 events of 500 bytes with 1,024 keys are in the outbox. The transport is memory, and the handler writes nothing. The clock of " +
			"the backfill runs from `Backfill` with the outbox's history to the last call. The clock of the live backlog runs from the " +
			"moment when the service is ready to the last call. Each event must be handled once, and in its order.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			r := recovery{events: frame.Of(size, 50, 2000, 5000, 50_000), keys: shopKeys}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				{Name: "backfill", Run: onDatabase(frame.Postgres, r.backfill)}, {Name: "live", Run: onDatabase(frame.Postgres, r.unpublished)},
			}}}
		},
	}
}

// unpublished measures a backlog that waits in the outbox.
func (r recovery) unpublished(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	app, err := openApp(ctx, d, "memory")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(r.record(ctx, app), app.Close()); err != nil {
		return nil, err
	}
	s, err := r.start(ctx, d, "memory")
	if err != nil {
		return nil, err
	}
	return s.measure(ctx, func() error { return nil })
}

func (r recovery) backfill(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	if err := publishWith(ctx, d, transportSQL, func(app *seambus.App) error {
		if err := r.record(ctx, app); err != nil {
			return err
		}
		return reach("published", r.events, 50*time.Millisecond, func() (n int, err error) {
			err = app.DB("main").QueryRowContext(ctx, `SELECT count(published_at) FROM seambus_outbox`).Scan(&n)
			return n, err
		})
	}); err != nil {
		return nil, err
	}
	s, err := r.start(ctx, d, "memory")
	if err != nil {
		return nil, err
	}
	return s.measure(ctx, func() error {
		op, err := s.app.Outbox("default").Operator()
		if err == nil {
			topic := ordersTopic.Name()
			_, err = s.app.Inbox().Backfill(ctx, inbox.Backfill{Group: "billing", Topic: topic, History: op.History(topic, time.Time{})})
		}
		return err
	})
}
