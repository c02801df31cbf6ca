package experiments

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
)

func tenReplicas() frame.Experiment {
	return frame.Experiment{
		Name:     "ten-replicas",
		Question: "What is the highest rate of ten replicas, and how long does an event take at lower rates?",
		How: "Ten processes each have the producer and the handler of \"wholepath\", and have the README's setup, with one topic. " +
			"30 producers place 360 orders, which are not measured, and then 2,400 as fast as they can. The clock runs until the last call of " +
			"the handler. Then orders come at random times and processes: 450 at 300 a second, and 150 at 100 a second. Their delay is " +
			"the time from the commit to the call of the handler.",
		Needs:  []string{frame.Postgres},
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			side := func(name string, v service) frame.Side {
				c := crowd{v, frame.Of(size, 2, 10, 10), frame.Of(size, 30, 1200, 2400), frame.Of(size, 30*time.Millisecond, time.Second, 1500*time.Millisecond)}
				return frame.Side{Name: name, Run: onDatabase(frame.Postgres, c.run)}
			}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{side("seambus", service{Topics: 1, Readme: true}), side("river", service{River: true})}}}
		},
	}
}

// crowd is one side of the experiment.
type crowd struct {
	service

	processes, events int
	steady            time.Duration // at each of the lower rates
}

func (c crowd) run(ctx context.Context, d *stand.Database) (_ frame.Sample, err error) {
	s, err := c.install(ctx, d)
	if err != nil {
		return nil, err
	}
	all, err := c.deploy(ctx, s, c.processes, divided)
	defer func() { err = errors.Join(err, all.stop()) }()
	if err != nil {
		return nil, err
	}
	placed := 0
	// step lets producers place n orders, and returns their cost. plan gives each order a producer and a time.
	step := func(n int, plan func(i int) (producer int, at time.Time)) (frame.Sample, error) {
		before, err := all.used()
		orders, first, began := make(map[int][]call), placed, time.Now()
		for i := range n {
			producer, at := plan(i)
			orders[producer] = append(orders[producer], call{first + i, at})
		}
		for producer, own := range orders {
			err = errors.Join(err, all[producer%len(all)].produce(own...))
		}
		placed += n
		calls, awaitErr := all.await(placed, 1)
		after, usedErr := all.used()
		if err := errors.Join(err, awaitErr, usedErr); err != nil {
			return nil, err
		}
		last := slices.MaxFunc(calls, func(a, b call) int { return a.At.Compare(b.At) })
		return all.delays(first).With(frame.Sample{
			frame.Rate: float64(n) / last.At.Sub(began).Seconds(),
			frame.CPU:  float64((after.CPU - before.CPU).Microseconds()) / float64(n),
		}), nil
	}
	atOnce := func(i int) (int, time.Time) { return i % (3 * len(all)), time.Time{} }
	if _, err := step(c.events*3/20, atOnce); err != nil {
		return nil, err
	}
	highest, err := step(c.events, atOnce)
	sample := highest.Only(frame.Rate, frame.CPU)
	for _, rate := range []float64{300, 100} {
		if err != nil {
			return nil, err
		}
		random, due := rand.New(rand.NewPCG(1, 0)), time.Now().Add(200*time.Millisecond)
		var steady frame.Sample
		steady, err = step(int(rate*c.steady.Seconds()), func(int) (int, time.Time) {
			due = due.Add(time.Duration(random.ExpFloat64() / rate * float64(time.Second)))
			return random.IntN(3 * len(all)), due
		})
		for name, value := range steady.Only(frame.P50, frame.P99) {
			sample[fmt.Sprint(name, " at ", rate, "/s")] = value
		}
	}
	return sample, err
}
