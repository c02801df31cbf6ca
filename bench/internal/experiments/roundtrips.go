package experiments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

const trips = "round trips"

func roundTrips() frame.Experiment {
	return frame.Experiment{
		Name:     "roundtrips",
		Question: "How many round trips to PostgreSQL does recording need, and how many does a program without work make?",
		How: "All connections of the program are counted: a round trip begins when the driver writes after it has read. In \"record\", one producer " +
			"commits orders with their events through `InTx`, one after the other, and no relay runs in its process. BEGIN, the order, the event " +
			"and COMMIT are four round trips on this pool from `sql.Open`, and would be three on that of `pgxdb.WithPools`. " +
			"The rest wakes relays in other processes. Above 200 commits a second, several commits share that " +
			"notification; \"seldom\" pauses 20 ms after each commit. The idle relay has `pgxoutbox.Listen` and otherwise its " +
			"defaults. It has published one event. The idle subscription is on the transport sql. Both are counted for 10 seconds, after a pause of 2.",
		Needs:  []string{frame.Postgres},
		Metric: trips, LowerIsBetter: true,
		Cases: func(size frame.Size) []frame.Case {
			events, length := frame.Of(size, 20, 500, 2000), frame.Of(size, 250*time.Millisecond, 5*time.Second, 10*time.Second, time.Minute)
			counted := func(name string, do func(context.Context, *stand.Database) (float64, error)) frame.Case {
				return frame.Case{Name: name, Sides: []frame.Side{{Name: "seambus", Run: onDatabase(frame.Postgres,
					func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
						d.Link = new(stand.Link)
						n, err := do(ctx, d)
						return frame.Sample{trips: n}, err
					})}}}
			}
			return []frame.Case{
				counted("record, for an event", func(ctx context.Context, d *stand.Database) (float64, error) { return recordTrips(ctx, d, events, 0) }),
				counted("seldom, for an event", func(ctx context.Context, d *stand.Database) (float64, error) {
					return recordTrips(ctx, d, events/20, 20*time.Millisecond)
				}),
				counted("idle relay, in a second", func(ctx context.Context, d *stand.Database) (float64, error) { return idleRelay(ctx, d, length) }),
				counted("idle subscription, in a second", func(ctx context.Context, d *stand.Database) (float64, error) { return idleSubscription(ctx, d, length) }),
			}
		},
	}
}

func recordTrips(ctx context.Context, d *stand.Database, events int, pause time.Duration) (float64, error) {
	box, db, err := stand.Outbox(d, new(stand.Broker))
	if err == nil {
		_, err = db.ExecContext(ctx, `CREATE TABLE orders (n int PRIMARY KEY)`)
	}
	s, before := &shop{insertOrder: `INSERT INTO orders VALUES ($1)`}, int64(0)
	for n := -warmUp; n < events && err == nil; n++ {
		if n == 0 {
			before = d.Link.Trips()
		}
		err = s.record(ctx, box, ordersTopic, placed{n + warmUp, padding})
		time.Sleep(pause)
	}
	if err != nil {
		return 0, err
	}
	each := float64(d.Link.Trips()-before) / float64(events)
	var orders, rows int
	err = db.QueryRowContext(ctx, `SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM seambus_outbox)`).Scan(&orders, &rows)
	if want := events + warmUp; err == nil && (orders != want || rows != want) {
		err = fmt.Errorf("%d orders and %d events, want %d of each", orders, rows, want)
	}
	return each, err
}

// idlePrefix gives the idle programs their own channel. With the default, notifications for other
// schemas of the database would wake them.
const idlePrefix = "idle_"

func idleRelay(ctx context.Context, d *stand.Database, length time.Duration) (float64, error) {
	db, err := d.Open()
	if err != nil {
		return 0, err
	}
	broker := &stand.Broker{Ledger: stand.NewLedger(1, 1)}
	box, err := outbox.New(db, broker, outbox.WithMigrate(), outbox.WithTablePrefix(idlePrefix), pgxoutbox.Listen(db))
	if err != nil {
		return 0, err
	}
	relay := stand.Start(ctx, box.Run)
	if err = inTx(ctx, box, db, stand.NewNote(0, 1)); err == nil {
		err = broker.Await(ctx)
	}
	rate := tripsPerSecond(d.Link, length)
	return rate, errors.Join(err, relay.Stop())
}

func idleSubscription(ctx context.Context, d *stand.Database, length time.Duration) (float64, error) {
	db, err := d.Open()
	if err != nil {
		return 0, err
	}
	t, err := sqllog.New(ctx, db, sqllog.WithMigrate(), sqllog.WithTablePrefix(idlePrefix))
	if err != nil {
		return 0, err
	}
	sub, err := t.Subscriber(transport.SubscriberConfig{Group: "bench"})
	if err == nil {
		_, err = sub.Subscribe(ctx, noteTopic)
	}
	rate := tripsPerSecond(d.Link, length)
	return rate, errors.Join(err, t.Close())
}

func tripsPerSecond(l *stand.Link, length time.Duration) float64 {
	time.Sleep(length / 5) // for the start
	before, began := l.Trips(), time.Now()
	time.Sleep(length)
	return float64(l.Trips()-before) / time.Since(began).Seconds()
}
