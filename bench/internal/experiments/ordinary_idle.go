package experiments

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

const moreBlocks = "blocks, full by empty"

func ordinaryIdle() frame.Experiment {
	return frame.Experiment{
		Name:     "ordinary-idle",
		Question: "An ordinary service: what do three idle replicas cost, with an empty log and with a day's events?",
		How: "Two services of \"ordinary-delay\" run at once, each in a database of its own. One has an empty log. The log of the other has 320,000 " +
			"handled copies of a real event, spread evenly over the last 24 hours, so some are due at each sweep. Outbox and inbox have one row. " +
			"The server counts for 60 seconds, beginning 108 seconds after the processes are ready. So the connections of the start have closed, and " +
			"each process sweeps for the second time. Blocks are all that are read in the database, also from the server's cache. Connections are the " +
			"mean of 30 counts in this time. Then each subscription must handle an event.",
		Needs:  []string{frame.Postgres},
		Metric: moreBlocks,
		// The first two only count. So the log is filled before the third measures times.
		Meanwhile: []string{"watch-idle", "snapshot", "ordinary-delay"},
		Cases: func(size frame.Size) []frame.Case {
			r := rest{
				service: service{Topics: frame.Of(size, 2, ordinaryTopics, ordinaryTopics)},
				rows:    frame.Of(size, 100, 32_000, 320_000),
				length:  frame.Of(size, 250*time.Millisecond, time.Minute, time.Minute, 5*time.Minute),
			}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{{Name: "seambus", Run: r.run}}}}
		},
	}
}

// rest describes the experiment "ordinary-idle".
type rest struct {
	service

	rows   int           // of the full log
	length time.Duration // a multiple of the sweep's interval
}

func (r rest) run(ctx context.Context) (frame.Sample, error) {
	var shops [2]*shop
	for i, rows := range []int{0, r.rows} {
		d, err := stand.NewOwnDatabase(ctx)
		if err != nil {
			return nil, err
		}
		defer d.Close()
		if shops[i], err = r.install(ctx, d); err != nil {
			return nil, err
		}
		if err := r.fillLog(ctx, shops[i], rows); err != nil {
			return nil, err
		}
	}
	var empty, full stand.Activity
	var services errgroup.Group
	services.Go(func() (err error) { empty, err = r.count(ctx, shops[0]); return err })
	services.Go(func() (err error) { full, err = r.count(ctx, shops[1]); return err })
	if err := services.Wait(); err != nil {
		return nil, err
	}
	seconds := r.length.Seconds()
	return frame.Sample{
		"blocks/s, empty": empty.Blocks / seconds, "blocks/s, full": full.Blocks / seconds, moreBlocks: full.Blocks / max(empty.Blocks, 1),
		"transactions/s, empty": empty.Transactions / seconds, "transactions/s, full": full.Transactions / seconds,
		"connections, empty": empty.Connections, "connections, full": full.Connections,
		"most connections":   max(empty.MostConnections, full.MostConnections),
		"deleted rows, full": full.Deleted,
	}, nil
}

// fillLog replaces the log's only event by copies, which all groups have handled.
func (r rest) fillLog(ctx context.Context, s *shop, rows int) error {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return err
	}
	run := func(text string, args ...any) {
		if err == nil {
			_, err = conn.ExecContext(ctx, text, args...)
		}
	}
	run(`CREATE TEMPORARY TABLE original AS SELECT partition_key, metadata, payload FROM seambus_log`)
	run(`TRUNCATE seambus_log`)
	run(`INSERT INTO seambus_log (topic, part, position, message_uuid, partition_key, metadata, payload, published_at)
SELECT 'orders-' || i % $2::int, i / $2 % parts, i / $2 / parts, md5(i::text), partition_key, metadata, payload,
  now() - interval '24 hours' * (1 - i::float8 / $1::int)
FROM original, (SELECT max(part) + 1 AS parts FROM seambus_log_partitions) p, generate_series(0, $1::int - 1) i`, rows, r.Topics)
	run(`UPDATE seambus_log_positions p
SET position = coalesce((SELECT max(position) + 1 FROM seambus_log l WHERE l.topic = p.topic AND l.part = p.part), 0)`)
	// If the server learned of the inserts only after this vacuum, it would start another one, and count its blocks.
	run(`SELECT pg_stat_force_next_flush()`)
	run(`VACUUM (FREEZE, ANALYZE)`)
	return errors.Join(err, conn.Close())
}

// count returns what the idle replicas do. It then checks that they still handle events.
func (r rest) count(ctx context.Context, s *shop) (_ stand.Activity, err error) {
	all, err := r.replicas(ctx, s.d, ordinaryReplicas)
	defer func() { err = errors.Join(err, all.stop()) }()
	if err != nil {
		return stand.Activity{}, err
	}
	// A start opens many connections, and so do the answers to its roll call, a minute later. A pool closes
	// them 30 to 45 seconds after their last use.
	time.Sleep(min(r.length*9/5, 108*time.Second))
	activity, err := s.d.Watch(ctx, r.length)
	return activity, errors.Join(err, all.sell(r.Topics, r.Topics))
}
