package experiments

import (
	"context"
	"database/sql"
	"fmt"
	"strconv"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/verify"
)

// lostEvery is the distance between two lost events. It is a prime, so that they have different keys.
const lostEvery = 997

func verifyAll() frame.Experiment {
	return frame.Experiment{
		Name:     "verify",
		Question: "How long does `seambus verify` take, how much memory does it need, and does it grow linearly?",
		How: "SQL inserts published events of 200 bytes with random ids, ten for each key, and their ids in an inbox on PostgreSQL. The inbox lacks " +
			"every 997th. As after a restore, the indexes of the ids are new and the tables are not analyzed. The comparison must name exactly the lost events. The broker has no backlog.",
		Metric: frame.Rate, Axis: "events", Log: true,
		Cases: func(size frame.Size) (cases []frame.Case) {
			for _, rows := range frame.Of(size, []int{2000}, []int{10_000, 50_000}, []int{100_000, 1_000_000}, []int{100_000, 300_000, 1_000_000}) {
				cases = append(cases, verifyCase(rows))
			}
			return cases
		},
	}
}

func verifyCase(rows int) frame.Case {
	var db *sql.DB
	broker := memory.New()
	return frame.Case{
		Needs: needs(frame.Postgres),
		Name:  fmt.Sprintf("%s, %d events", frame.Postgres, rows), X: float64(rows),
		Prepare: func(ctx context.Context) (func(), error) {
			d, err := stand.NewDatabase(ctx, frame.Postgres)
			if err != nil {
				return nil, err
			}
			if _, db, err = stand.Outbox(d, broker); err == nil {
				_, err = stand.Inbox(db)
			}
			if err == nil {
				err = restoreEvents(ctx, d, db, rows)
			}
			return d.Close, err
		},
		Sides: []frame.Side{{Name: "seambus", Run: func(ctx context.Context) (frame.Sample, error) {
			meter := frame.Start()
			r, err := verify.Compare(ctx, []verify.Service{{Outboxes: []verify.Outbox{{DB: db}}, Inbox: db, Transport: broker}}, verify.Options{MaxIDs: rows})
			if err != nil {
				return nil, err
			}
			return meter.Stop(rows), namesTheLost(r, rows)
		}}},
	}
}

// restoreEvents builds the indexes of the ids after the rows, as pg_restore does. This is much faster than
// to insert random ids into them.
func restoreEvents(ctx context.Context, d *stand.Database, db *sql.DB, rows int) error {
	var indexes string
	err := db.QueryRowContext(ctx, `SELECT pg_get_indexdef('seambus_outbox_event'::regclass) || ';' || pg_get_indexdef('seambus_inbox_event'::regclass)`).Scan(&indexes)
	if err == nil {
		_, err = db.ExecContext(ctx, `DROP INDEX seambus_outbox_event, seambus_inbox_event`)
	}
	if err == nil {
		err = d.Series(ctx, db, `INSERT INTO seambus_outbox (seq, event_id, source, topic, type, partition_key, payload, shard, state, published_at)
SELECT i, md5(i::text)::uuid, 'shop', 'orders', 't', i / 10, decode(repeat('00', 200), 'hex'), 0, 3, clock_timestamp()`, rows)
	}
	if err == nil {
		_, err = db.ExecContext(ctx, `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
SELECT 'shelf', source, event_id, topic, partition_key, now() FROM seambus_outbox WHERE seq % $1 <> 0 ORDER BY seq`, lostEvery)
	}
	if err == nil {
		_, err = db.ExecContext(ctx, indexes)
	}
	return err
}

func namesTheLost(r *verify.Report, rows int) error {
	if len(r.Groups) != 1 {
		return fmt.Errorf("the report has %d groups, want 1: %v", len(r.Groups), r.Doubts)
	}
	g, lost := &r.Groups[0], rows/lostEvery
	if len(g.MissingEvents) != lost || g.Applied != int64(rows-lost) || g.Orphans != 0 || g.Doubts != nil {
		return fmt.Errorf("%d applied, %d missing and %d orphans, want %d of %d missing: %v", g.Applied, g.Missing, g.Orphans, lost, rows, g.Doubts)
	}
	for i, e := range g.MissingEvents {
		if want := strconv.Itoa((i + 1) * lostEvery / 10); e.Key != want {
			return fmt.Errorf("a missing event has key %s, want %s", e.Key, want)
		}
	}
	return nil
}
