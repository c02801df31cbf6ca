package experiments

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/seambus/seambus"
	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/saga"
)

func backlogSaga() frame.Experiment {
	return frame.Experiment{
		Name:     "backlog-saga",
		Question: "How fast does a saga work off a backlog, beside a plain handler?",
		How: "2,500 orders wait on the transport sql, each with one event that starts its instance and one that finishes it. The process is opened " +
			"as in \"ordinary-delay\". The plain handler inserts a row for each event. With a deadline, the first step sets one for an hour later, " +
			"and the second step cancels it. The clock runs from the first call to the last. Each event must be handled once, and in its order.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			side := func(name string, register func(*seambus.App, func(step, int)) error) frame.Side {
				c := checkouts{orders: frame.Of(size, 50, 1000, 2500, 25_000), register: register}
				return frame.Side{Name: name, Run: onDatabase(frame.Postgres, c.run)}
			}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				side("saga", sagaWith(false)), side("Handle", plainSteps), side("saga with deadlines", sagaWith(true)),
			}}}
		},
	}
}

// step is an event of an order's checkout.
type step struct{ Order int }

// PartitionKey returns the order.
func (s step) PartitionKey() string { return strconv.Itoa(s.Order) }

type (
	opened struct{ step }
	paid   struct{ step }
)

// EventType is the wire name.
func (opened) EventType() string { return "checkout.opened" }

// EventType is the wire name.
func (paid) EventType() string { return "checkout.paid" }

var checkoutTopic = event.NewTopic("checkouts", opened{}, paid{})

// checkouts is one side. Its handlers report each event with the number of the order's earlier events.
type checkouts struct {
	orders   int
	register func(app *seambus.App, called func(s step, earlier int)) error
}

func plainSteps(app *seambus.App, called func(step, int)) error {
	write := func(ctx context.Context, s step, earlier int) error {
		defer called(s, earlier)
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO effects VALUES ($1)`, s.Order)
		return err
	}
	bus.Handle(app.Bus(), checkoutTopic, "checkout", func(ctx context.Context, e opened) error { return write(ctx, e.step, 0) })
	bus.Handle(app.Bus(), checkoutTopic, "checkout", func(ctx context.Context, e paid) error { return write(ctx, e.step, 1) })
	return nil
}

func sagaWith(deadline bool) func(*seambus.App, func(step, int)) error {
	return func(app *seambus.App, called func(step, int)) error {
		steps := []saga.Step[int]{
			saga.Start(checkoutTopic, opened.PartitionKey, func(_ context.Context, o *saga.Instance[int], e opened) error {
				if deadline {
					o.SetDeadline("payment", o.Time().Add(time.Hour))
				}
				called(e.step, o.State)
				o.State++
				return nil
			}),
			saga.On(checkoutTopic, paid.PartitionKey, func(_ context.Context, o *saga.Instance[int], e paid) error {
				o.Finish()
				called(e.step, o.State)
				return nil
			}),
		}
		if deadline {
			steps = append(steps, saga.OnDeadline("payment", func(context.Context, *saga.Instance[int]) error { return nil }))
		}
		s := saga.Saga[int]{Name: "checkout", Steps: steps}
		return s.Register(app.Bus(), app.Outbox("default"))
	}
}

func (c checkouts) run(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	if err := c.fill(ctx, d); err != nil {
		return nil, err
	}
	app, err := openApp(ctx, d, transportSQL)
	if err != nil {
		return nil, err
	}
	type report struct{ order, earlier int }
	reports := make(chan report, 4*c.orders) // with room for calls too many, so that they block no stop
	if err := c.register(app, func(s step, earlier int) { reports <- report{s.Order, earlier} }); err != nil {
		return nil, err
	}
	running := stand.Start(ctx, app.Run)
	var began time.Time
	handled := make([]int, c.orders)
	for n := 0; n < 2*c.orders && err == nil; n++ {
		select {
		case r := <-reports:
			if r.earlier != handled[r.order] {
				err = fmt.Errorf("event %d of order %d came as its call %d", r.earlier, r.order, handled[r.order])
			}
			handled[r.order]++
		case <-time.After(time.Minute):
			err = fmt.Errorf("%d of %d events handled, and none in the last minute", n, 2*c.orders)
		}
		if n == 0 {
			began = time.Now()
		}
	}
	sample := frame.Sample{frame.Rate: float64(2*c.orders) / time.Since(began).Seconds()}
	return sample, errors.Join(err, running.Stop())
}

func (c checkouts) fill(ctx context.Context, d *stand.Database) error {
	const atOnce = 50 // divides the number of orders
	return publishWith(ctx, d, transportSQL, func(app *seambus.App) error {
		_, err := app.Outbox("default").DB().ExecContext(ctx, `CREATE TABLE effects (n int)`)
		for from := 0; from < c.orders && err == nil; from += atOnce {
			var events []event.Event
			for n := from; n < from+atOnce; n++ {
				events = append(events, opened{step{n}}, paid{step{n}})
			}
			err = app.Bus().Publish(ctx, checkoutTopic, events...)
		}
		return err
	})
}
