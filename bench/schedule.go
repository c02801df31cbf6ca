package main

import (
	"cmp"
	"math"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// allowance is the time and the rounds that one experiment gets.
type allowance struct {
	least, most int
	budget      time.Duration // after it, only the least rounds begin; zero means no limit
	timeout     time.Duration
}

// allowance plans the i-th experiment. It gets its share of the time that is left, so a run that is
// late has fewer rounds, and a run that is early has more.
func (o *options) allowance(i int, spent time.Duration) allowance {
	e := o.chosen[i]
	a := allowance{least: 1, most: 1, timeout: 2*e.Time + 2*time.Minute}
	if o.size == frame.Long || o.rounds > 0 {
		a.timeout = 3 * time.Hour
	}
	a.timeout = cmp.Or(o.timeout, a.timeout)
	switch {
	case e.Once:
	case o.rounds > 0:
		a.most = o.rounds
	case o.size == frame.Long:
		a.most = 2 * e.Most
	case o.size != frame.Tiny:
		left := planned(o.chosen)/frame.Of[time.Duration](o.size, 1, 4, 1) - spent
		pace := max(left, time.Second).Seconds() / planned(o.chosen[i:]).Seconds()
		a.budget, a.most = time.Duration(pace*float64(e.Time)), e.Most
		a.least = min(e.Least, int(math.Ceil(pace*float64(e.Least))))
	}
	return a
}

// planned returns the time of the experiments whose rounds can be chosen.
func planned(all []frame.Experiment) (sum time.Duration) {
	for _, e := range all {
		if !e.Once {
			sum += e.Time
		}
	}
	return sum
}
