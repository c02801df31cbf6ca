package experiments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

func producerAlone() frame.Experiment {
	return frame.Experiment{
		Name:     "producer",
		Question: "How many orders a second can producers commit with their events?",
		How: "The producers of \"wholepath\" commit 4,000 orders, while nothing relays or consumes. Each order must then have a row in the " +
			"outbox or in River's table.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 2000, 4000, 12_000)}
			return []frame.Case{{Name: "postgres", Sides: besideRiver(l.producing, viaRiver{once: idWithBegin})}}
		},
	}
}

func (l load) producing(name string, start startPath) frame.Side {
	return l.paused(name, start, func(ctx context.Context, s *shop) (frame.Sample, error) {
		sample, err := s.measure(ctx, l.events, func() error { return s.produce(func(i int) bool { return i < l.events }) })
		if err := errors.Join(err, s.path.stop()); err != nil {
			return nil, err
		}
		var orders, events int64
		err = s.db.QueryRowContext(ctx, `SELECT (SELECT count(*) FROM orders), count(*) FROM `+s.path.halves.table()).Scan(&orders, &events)
		if want := s.placed.Load(); err == nil && (orders != want || events != want) {
			err = fmt.Errorf("%d orders were placed, but %d orders and %d events are stored", want, orders, events)
		}
		return sample, err
	})
}

// paused returns a side that calls do after the first orders, when relay and consumer have stopped. do
// stops the path.
func (l load) paused(name string, start startPath, do func(context.Context, *shop) (frame.Sample, error)) frame.Side {
	return frame.Side{Name: name, Run: onDatabase(l.service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		s := &shop{load: l, d: d}
		if err := s.open(ctx, start, l.first()); err != nil {
			return nil, err
		}
		if err := s.path.halves.pause(); err != nil {
			return nil, errors.Join(err, s.path.stop())
		}
		return do(ctx, s)
	})}
}

func backlog() frame.Experiment {
	return frame.Experiment{
		Name:     "backlog",
		Question: "How fast does a consumer drain a backlog?",
		How: "8,000 events of \"wholepath\" wait in the transport's log or in River's table, and the tables have fresh statistics. The clock runs " +
			"from the start of the consumer until the last invoice is committed. River has 2,000 workers and a fetch cooldown of 2 ms. " +
			"\"Each\" is the handler of `Handle` in `HandleBatch` with `bus.Each`.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 4000, 8000, 80_000)}
			sides := besideRiver(l.draining, viaRiver{once: idWithBegin, workers: 2000, fetch: 2 * time.Millisecond})
			return []frame.Case{{Name: "postgres", Sides: append(sides, l.draining("seambus, Each", viaSeambus{each: true}.onSQL))}}
		},
	}
}

func (l load) draining(name string, start startPath) frame.Side {
	return l.paused(name, start, func(ctx context.Context, s *shop) (frame.Sample, error) { return s.drainBacklog(ctx) })
}

// drainBacklog fills a paused path, measures its consumer, and closes the shop.
func (s *shop) drainBacklog(ctx context.Context) (frame.Sample, error) {
	if err := s.addBacklog(ctx); err != nil {
		return nil, errors.Join(err, s.path.stop())
	}
	sample, err := s.measure(ctx, s.events, func() error {
		if err := s.path.halves.resume(ctx); err != nil {
			return err
		}
		return s.await(ctx)
	})
	return sample, errors.Join(err, s.close(ctx))
}

func (s *shop) addBacklog(ctx context.Context) error {
	from, events := int(s.placed.Load()), make([]placed, s.events)
	for i := range events {
		events[i] = order(from + i).among(s.keys)
	}
	s.placed.Add(int64(s.events))
	if _, err := s.db.ExecContext(ctx, `INSERT INTO orders SELECT generate_series($1::int, $2::int)`, from, from+s.events-1); err != nil {
		return err
	}
	if err := s.path.halves.fill(ctx, events); err != nil {
		return err
	}
	_, err := s.db.ExecContext(ctx, analyzeSchema)
	return err
}

const analyzeSchema = `DO $$ BEGIN
EXECUTE (SELECT 'ANALYZE ' || string_agg(quote_ident(tablename), ', ') FROM pg_tables WHERE schemaname = current_schema());
END $$`
