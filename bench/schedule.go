package main

import (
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
		return 2*e.Time + 2*time.Minute
	}
}

// planned returns the expected duration of the experiments in a full run.
func planned(all []frame.Experiment) (sum time.Duration) {
	for _, e := range all {
		sum += e.Time
	}
	return sum
}
