package experiments

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

func wholePathLatency() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-latency",
		Question: "How long does an event take on the whole path, at half the highest rate?",
		How: "The workload of \"wholepath\". A first run finds the highest rate. Then orders are due at even intervals, at half of this rate, for " +
			"3 seconds. Measured is the time from when an order is due until the handler has inserted its invoice. So it includes the producer's " +
			"transaction and the time by which the producer is late, but not the handler's commit.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P99,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: frame.Postgres, events: frame.Of(size, 50, 1000, 4000, 12_000)}
			length := frame.Of(size, 200*time.Millisecond, time.Second, 3*time.Second, 30*time.Second)
			return []frame.Case{l.atHalfRate("Handle", viaSeambus{}.onSQL, length), l.atHalfRate("Each", viaSeambus{each: true}.onSQL, length)}
		},
	}
}

func (l load) atHalfRate(name string, start startPath, length time.Duration) frame.Case {
	var rate float64
	return frame.Case{
		Name: name,
		Prepare: func(ctx context.Context) (func(), error) {
			highest, err := l.side(name, start).Run(ctx)
			rate = highest[frame.Rate] / 2
			return func() {}, err
		},
		Sides: []frame.Side{{Name: "seambus", Run: func(ctx context.Context) (frame.Sample, error) { return l.paced(start, rate, length)(ctx) }}},
	}
}

func wholePathQuiet() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-quiet",
		Question: "How long does an event take on the whole path, at 100 events a second?",
		How: "The measurement of \"wholepath-latency\", at 100 orders a second for 2 seconds. River has the settings of \"wholepath\", and then " +
			"its shortest fetch cooldown, 1 ms.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P50,
		Cases: func(size frame.Size) []frame.Case {
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				quietSide(size, "seambus", viaSeambus{}.onSQL),
				quietSide(size, "river, cooldown 1 ms", viaRiver{once: idWithBegin, fetch: time.Millisecond}.start),
				quietSide(size, "river, cooldown 100 ms", viaRiver{once: idWithBegin}.start),
			}}}
		},
	}
}

func quietSide(size frame.Size, name string, start startPath) frame.Side {
	l := load{service: frame.Postgres, events: frame.Of(size, 0, 2000, 2000)} // decides only how many orders come first
	return frame.Side{Name: name, Run: l.paced(start, 100, frame.Of(size, 100*time.Millisecond, time.Second, 2*time.Second, 20*time.Second))}
}

// paced returns a run in which orders are due at even intervals.
func (l load) paced(start startPath, rate float64, length time.Duration) run {
	return onDatabase(l.service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		first, billed := l.first(), make([]atomic.Pointer[time.Time], int(rate*length.Seconds())+1)
		s := &shop{d: d, billed: func(n int) {
			if n >= first {
				billed[n-first].Store(new(time.Now()))
			}
		}}
		if err := s.open(ctx, start, first); err != nil {
			return nil, err
		}
		began := time.Now()
		due := func(i int) time.Time { return began.Add(time.Duration(float64(i) / rate * float64(time.Second))) }
		err := s.sell(ctx, func(i int) bool {
			time.Sleep(time.Until(due(i)))
			return i < len(billed)
		})
		if err := errors.Join(err, s.close(ctx)); err != nil {
			return nil, err
		}
		took := make([]time.Duration, len(billed))
		for i := range took {
			took[i] = billed[i].Load().Sub(due(i))
		}
		return frame.Percentiles(took).With(frame.Sample{frame.Rate: rate}), nil
	})
}
