package model

import (
	"slices"
	"time"
)

// Run is an operator's order to run the schedule now. ID is the event that the answer has named.
type Run struct {
	ID         string
	Begin, End Time
}

// requested reports whether an operator has asked for the event. Other events are regular.
func (r *Recurring) requested(t Tick) bool {
	return slices.ContainsFunc(r.Runs, func(o Run) bool { return o.ID == t.ID })
}

// eventsAt counts the events with this time for which counts is true. A requested event may have the same
// time as a regular one. The regular ones count as one, because another rule compares their ids.
func (r *Recurring) eventsAt(due Time, counts func(Tick) bool) int {
	ids := map[string]bool{}
	for _, t := range r.Ticks {
		if t.Due != due || !counts(t) {
			continue
		}
		if !r.requested(t) {
			t.ID = ""
		}
		ids[t.ID] = true
	}
	return len(ids)
}

func (c *checker) effectsAt(due Time) int {
	return len(slices.DeleteFunc(slices.Clone(c.End.Ticks), func(at Time) bool { return at != due }))
}

// runs checks promise 1 for "run now": orders within a minute give one event, which is recorded once, and
// has the time of the first order.
func (c *checker) runs() {
	r := &c.Recurring
	for i, o := range r.Runs {
		for _, earlier := range r.Runs[:i] {
			first := c.firstOrder(earlier.ID)
			if earlier.ID != o.ID && o.End-first.Begin < time.Minute && !c.mayLoseRun(first) {
				c.reportf(OneState, "repeated order to run a schedule gives another event", "%+v and %+v", earlier, o)
			}
		}
	}
	for i, t := range r.Ticks {
		if !r.requested(t) {
			continue
		}
		if first := c.firstOrder(t.ID); t.Due+time.Second+clockError < first.Begin || first.End+c.Slack < t.Due {
			c.reportf(OneState, "requested event has another time", "%+v for %+v", t, first)
		}
		if slices.ContainsFunc(r.Ticks[:i], func(e Tick) bool { return e.ID == t.ID && e.Recorded != t.Recorded && !c.mayLose(e, t.Recorded) }) {
			c.reportf(OneState, "requested event is recorded twice", "%+v", t)
		}
	}
}

// runsEnd checks promise 3: each order gets its event.
func (c *checker) runsEnd() {
	for _, o := range c.Recurring.Runs {
		if !slices.ContainsFunc(c.Recurring.Ticks, func(t Tick) bool { return t.ID == o.ID }) && !c.mayLoseRun(c.firstOrder(o.ID)) {
			c.reportf(WorkEnds, "order to run a schedule has no event", "%+v", o)
		}
	}
}

// firstOrder returns the earliest begin and the earliest end of the orders with an event's id. The request
// was stored between the two.
func (c *checker) firstOrder(id string) (first Run) {
	for _, o := range c.Recurring.Runs {
		switch {
		case o.ID != id:
		case first.ID == "":
			first = o
		default:
			first.Begin, first.End = min(first.Begin, o.Begin), min(first.End, o.End)
		}
	}
	return first
}

// mayLoseRun reports whether a producer's restore may have removed a request.
func (c *checker) mayLoseRun(first Run) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return r.Producer && r.Backup < first.End && first.Begin < r.At })
}
