package experiments

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

func wholePathQuiet() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-quiet",
		Question: "How long does an event take on the whole path at 100 events a second, and what does it cost?",
		How: "The workload of \"wholepath\", with orders that are due at even intervals for 3 seconds. Measured is the time from when an order is due " +
			"until its invoice is inserted. So it includes the producer's transaction, but not the handler's commit. River has its shortest fetch " +
			"cooldown, 1 ms. Round trips are all those of the side, with its polls and leases. \"With sessions\" is the processor time of the " +
			"program and of the server's processes that serve its connections; other programs are not part of it.",
		Needs:  []string{frame.Postgres},
		Metric: frame.P50,
		Cases: func(size frame.Size) []frame.Case {
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				quietSide(size, "seambus", viaSeambus{}.onSQL),
				quietSide(size, "river, cooldown 1 ms", viaRiver{once: idWithBegin, fetch: time.Millisecond}.start),
				quietSide(size, "seambus, Writes", viaSeambus{writes: true}.onSQL),
				quietSide(size, "seambus, Send and Handle", viaSeambus{send: true}.onSQL),
			}}}
		},
	}
}

func quietSide(size frame.Size, name string, start startPath) frame.Side {
	l := load{service: frame.Postgres, events: frame.Of(size, 0, 2000, 2000)} // decides only how many orders come first
	return frame.Side{Name: name, Run: l.paced(start, 100, frame.Of(size, 100*time.Millisecond, time.Second, 3*time.Second, 20*time.Second))}
}

// paced returns a run in which orders are due at even intervals.
func (l load) paced(start startPath, rate float64, length time.Duration) run {
	return onDatabase(l.service, func(ctx context.Context, d *stand.Database) (frame.Sample, error) {
		first, billed := l.first(), make([]atomic.Pointer[time.Time], int(rate*length.Seconds())+1)
		s := &shop{load: l, d: d, billed: func(n int) {
			if n >= first {
				billed[n-first].Store(new(time.Now()))
			}
		}}
		if err := s.open(ctx, start, first); err != nil {
			return nil, err
		}
		var began time.Time
		due := func(i int) time.Time { return began.Add(time.Duration(float64(i) / rate * float64(time.Second))) }
		cost, err := s.measure(ctx, len(billed), func() error {
			began = time.Now()
			return s.sell(ctx, func(i int) bool {
				if i >= len(billed) {
					return false
				}
				time.Sleep(time.Until(due(i)))
				return true
			})
		})
		if err := errors.Join(err, s.close(ctx)); err != nil {
			return nil, err
		}
		took := make([]time.Duration, len(billed))
		for i := range took {
			took[i] = billed[i].Load().Sub(due(i))
		}
		return frame.Percentiles(took).With(cost.Only(frame.Trips, frame.SessionCPU, frame.CPU, requests)).With(frame.Sample{frame.Rate: rate}), nil
	})
}
