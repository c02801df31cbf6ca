package experiments

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

const (
	manyTopics = 200

	goroutines = "goroutines"
	residence  = "RSS MiB"
	private    = "RSS without code MiB"
	idleTrips  = "round trips/s"
)

func topicsCost() frame.Experiment {
	return frame.Experiment{
		Name:     "topics",
		Question: "How much more processor time does an event cost if the same events are spread over 200 topics?",
		How: "The workload of \"wholepath\" with `Handle` and 4,000 events. Each key belongs to one topic, and each topic has one subscription. " +
			"The processor time is that of the whole machine, so it includes the database server.",
		Needs:  []string{frame.Postgres},
		Metric: frame.MachineCPU,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 2000, 4000, 12_000)}
			many := viaSeambus{topics: frame.Of(size, 3, manyTopics, manyTopics)}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{l.side("200 topics", many.onSQL), l.side("one topic", viaSeambus{}.onSQL)}}}
		},
	}
}

func topicsLatency() frame.Experiment {
	return frame.Experiment{
		Name:     "topics-latency",
		Question: "How much longer does an event from another process take if the consumer has 200 subscriptions?",
		How: "The measurement of \"wholepath-quiet\". The producer has its own pool, outbox and transport, so the consumer learns of its events " +
			"only through the database, as it does from another process.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P50,
		Cases: func(size frame.Size) []frame.Case {
			many := viaSeambus{apart: true, topics: frame.Of(size, 3, manyTopics, manyTopics)}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				quietSide(size, "200 topics", many.onSQL), quietSide(size, "one topic", viaSeambus{apart: true}.onSQL),
			}}}
		},
	}
}

func topicsIdle() frame.Experiment {
	return frame.Experiment{
		Name:     "topics-idle",
		Question: "What do 200 subscriptions cost while no event arrives?",
		How: "A service with outbox, inbox and 200 subscriptions on the transport sql. After a pause of 10 seconds its round trips are counted " +
			"for 20 seconds. Every two minutes each subscription makes five more, and the 13 with a connection of their own do so every 30 seconds. " +
			"These are not in this time: add 10 a second. Goroutines and " +
			"resident memory are those of the whole process at the end. Its code includes the clients of all brokers and all peers.",
		Needs:  []string{frame.Postgres},
		Metric: idleTrips,
		Cases: func(size frame.Size) []frame.Case {
			v := viaSeambus{topics: frame.Of(size, 3, manyTopics, manyTopics)}
			length := frame.Of(size, 250*time.Millisecond, 10*time.Second, 20*time.Second)
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{{Name: "seambus", Run: onDatabase(frame.Postgres,
				func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
					return idleService(ctx, d, v, length)
				})}}}}
		},
	}
}

func idleService(ctx context.Context, d *stand.Database, v viaSeambus, length time.Duration) (frame.Sample, error) {
	s := &shop{d: d}
	if err := s.open(ctx, v.onSQL, 0); err != nil {
		return nil, err
	}
	time.Sleep(length / 2)
	before, began := d.Link.Trips(), time.Now()
	time.Sleep(length)
	rate := float64(d.Link.Trips()-before) / time.Since(began).Seconds()
	debug.FreeOSMemory()
	sample := frame.Sample{idleTrips: rate, goroutines: float64(runtime.NumGoroutine()), residence: frame.Resident(), private: frame.Private()}
	if err := s.sell(ctx, func(i int) bool { return i < v.topics }); err != nil {
		return nil, errors.Join(fmt.Errorf("an event for each idle subscription: %w", err), s.path.stop())
	}
	return sample, s.close(ctx)
}
