package experiments

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

func bulks() frame.Experiment {
	return frame.Experiment{
		Name:     "bulk",
		Question: "How fast does one call record or schedule many events?",
		How: "One call writes 20,000 events of \"wholepath\", each with its own key, into an empty table. The clock includes the encoding and the " +
			"commit. A call with 100 events comes first, and is not measured. No relay or worker runs. `RecordAt` schedules the events for the next " +
			"hour. The sides \"with ids\" have events with an `EventID`, which the database must look for. River uses `InsertManyFast`, which " +
			"is PostgreSQL's COPY. It keeps no order, while the outbox's trigger checks the order of each key at the commit.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			n := frame.Of(size, 200, 5000, 20_000)
			side := func(name, service string, b bulk) frame.Side {
				b.events = n
				return frame.Side{Name: name, Run: onDatabase(service, b.run)}
			}
			pair := func(service, suffix string, ids bool) []frame.Side {
				return []frame.Side{side("Record"+suffix, service, bulk{ids: ids}), side("RecordAt"+suffix, service, bulk{ids: ids, later: true})}
			}
			return []frame.Case{
				{Name: "postgres", Sides: append(pair(frame.Postgres, "", false), side("river", frame.Postgres, bulk{river: true}))},
				{Name: "postgres, with ids", Sides: pair(frame.Postgres, " with ids", true)},
				{Name: "sqlite", Sides: pair(stand.SQLite, " on SQLite", false)},
				{Name: "mariadb", Needs: []string{frame.MariaDB}, Sides: pair(frame.MariaDB, " on MariaDB", false)},
			}
		},
	}
}

// bulk is one side of the experiment.
type bulk struct {
	events            int
	later, ids, river bool
}

// identified is an order with an id of its own.
type identified struct{ placed }

// EventID returns the id.
func (e identified) EventID() string { return "order-" + strconv.Itoa(e.N) }

func (b bulk) run(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	const first = 100
	orders := make([]placed, first+b.events)
	for n := range orders {
		orders[n] = order(n).among(len(orders))
	}
	s := &shop{d: d}
	if err := s.createTables(ctx); err != nil {
		return nil, err
	}
	if d.Service == frame.Postgres {
		d.Link = new(stand.Link)
	}
	table, write, end, err := b.writer(ctx, s)
	if err != nil {
		return nil, err
	}
	defer end()
	if err := write(orders[:first]); err != nil {
		return nil, err
	}
	sample, err := s.measure(ctx, b.events, func() error { return write(orders[first:]) })
	if err != nil {
		return nil, err
	}
	var rows int
	if err = s.db.QueryRowContext(ctx, `SELECT count(*) FROM `+table).Scan(&rows); err == nil && rows != len(orders) {
		err = fmt.Errorf("%s has %d rows, want %d", table, rows, len(orders))
	}
	return sample, err
}

// writer returns the side's table, and the function that commits orders into it. The caller calls end.
func (b bulk) writer(ctx context.Context, s *shop) (table string, write func([]placed) error, end func(), err error) {
	if b.river {
		q, err := viaRiver{}.open(ctx, s)
		if err != nil {
			return "", nil, nil, err
		}
		return q.table(), func(orders []placed) error {
			_, err := q.client.InsertManyFast(ctx, q.jobs(orders...))
			return err
		}, q.pool.Close, nil
	}
	db, err := s.d.OpenAsService(ctx, 2)
	if err != nil {
		return "", nil, nil, err
	}
	broker := memory.New()
	box, err := outbox.New(db, broker, outbox.WithMigrate())
	table, topic := "seambus_outbox", ordersTopic
	if b.later {
		table += "_scheduled"
	}
	if b.ids {
		topic = event.NewTopic("orders", identified{})
	}
	return table, func(orders []placed) error {
		events := make([]event.Event, len(orders))
		for i, e := range orders {
			if events[i] = e; b.ids {
				events[i] = identified{e}
			}
		}
		return box.InTx(ctx, func(tx *sql.Tx) error {
			if b.later {
				return box.RecordAt(ctx, tx, topic, time.Now().Add(time.Hour), events...)
			}
			return box.Record(ctx, tx, topic, events...)
		})
	}, func() { _ = broker.Close() }, err
}
