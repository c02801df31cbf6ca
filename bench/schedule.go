package main

import (
	"slices"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// roundsOf returns the rounds of an experiment. A run that is late does not leave any out.
func (o *options) roundsOf(e frame.Experiment) int {
	if o.rounds > 0 {
		return o.rounds
	}
	return frame.Of(o.size, 1, min(e.Rounds, 3), e.Rounds, 2*e.Rounds)
}

// timeoutOf returns the time after which an experiment is stopped.
func (o *options) timeoutOf(e frame.Experiment) time.Duration {
	switch {
	case o.timeout > 0:
		return o.timeout
	case o.size == frame.Long || o.rounds > 0:
		return 3 * time.Hour
	default:
		return 3*e.Time + 2*time.Minute // slow cores need up to three times as long
	}
}

// steps divides experiments into the steps of a run. While the first experiment of a step waits, the
// others run in steps of their own. If one of those is not chosen, each runs alone.
func steps(chosen []frame.Experiment) (all [][]frame.Experiment) {
	for len(chosen) > 0 {
		names := chosen[0].Meanwhile
		n := min(1+len(names), len(chosen))
		if !slices.EqualFunc(chosen[1:n], names, func(e frame.Experiment, name string) bool { return e.Name == name }) {
			n = 1
		}
		all, chosen = append(all, chosen[:n]), chosen[n:]
	}
	return all
}

// planned returns the expected duration of the experiments in a full run.
func planned(all []frame.Experiment) (sum time.Duration) {
	for _, step := range steps(all) {
		sum += max(step[0].Time, planned(step[1:]))
	}
	return sum
}
