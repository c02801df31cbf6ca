package model

import (
	"slices"
	"time"
)

// Recurring has the facts about a schedule of recurring events. One group, which is not among the
// history's Groups, handles them. Its effects are in [State.Ticks].
type Recurring struct {
	Topic string
	// The due times are First, First+Every and so on, up to Last. First may be negative.
	First, Last Time
	Every       time.Duration
	// No process had the schedule before Start. One had started with it by Started.
	Start, Started Time
	// Ticks has each message that the broker has accepted, in order.
	Ticks   []Tick
	Uptimes []Uptime
	Runs    []Run
}

// Tick is a message with a recurring event. Copies of one row of the outbox differ only in Sent.
type Tick struct {
	ID                  string
	Due, Recorded, Sent Time
}

// Uptime is a period in which a process had the schedule, and was neither stopping nor dead.
type Uptime struct{ Begin, End Time }

// clockError is how much the database's clock may differ from that of the history.
const clockError = 5 * time.Millisecond

func (r *Recurring) dueTimes() (all []Time) {
	for due := r.First; r.Every > 0 && due <= r.Last; due += r.Every {
		all = append(all, due)
	}
	return all
}

func (r *Recurring) hasEvent(due Time) bool {
	return slices.ContainsFunc(r.Ticks, func(t Tick) bool { return t.Due == due && !r.requested(t) })
}

// recurring checks promise 1 for a schedule: a due time has at most one event and one effect, and other
// times have none.
func (c *checker) recurring() {
	r := &c.Recurring
	forbid := func(broken bool, rule string, due Time) {
		if broken {
			c.reportf(OneState, rule, "%s in %+v", due, *r)
		}
	}
	c.runs()
	for i, t := range r.Ticks {
		if r.requested(t) {
			continue
		}
		forbid(!slices.Contains(r.dueTimes(), t.Due), "recurring event for a time that is not due", t.Due)
		forbid(t.Recorded+clockError < t.Due, "recurring event before its time", t.Due)
		forbid(t.Due+clockError < r.Start, "recurring event from before the first start", t.Due)
		for _, earlier := range r.Ticks[:i] {
			again := earlier.Recorded != t.Recorded && !c.mayLose(earlier, t.Recorded)
			forbid(earlier.Due == t.Due && !r.requested(earlier) && (earlier.ID != t.ID || again), "due time has two events", t.Due)
		}
	}
	for i, due := range c.End.Ticks {
		events := r.eventsAt(due, func(Tick) bool { return true })
		forbid(slices.Contains(c.End.Ticks[:i], due) && c.effectsAt(due) > events, "due time has two effects", due)
		forbid(events == 0, "effect without a recurring event", due)
	}
	for _, due := range r.dueTimes() {
		forbid(!r.hasEvent(due) && c.couldRecord(due), "due time skipped while a process ran", due)
	}
}

// couldRecord reports whether a process ran at a due time, and no handler had the database's connection.
func (c *checker) couldRecord(due Time) bool {
	ran := slices.ContainsFunc(c.Recurring.Uptimes, func(u Uptime) bool { return u.Begin+sameInstant < due && due+c.Slack < u.End })
	busy := slices.ContainsFunc(c.Calls, func(call Call) bool { return call.Begin < due+sameInstant && due < call.End+sameInstant })
	return c.Virtual && ran && !busy
}

// recurringEnds checks promise 3 for a schedule.
func (c *checker) recurringEnds() {
	r := &c.Recurring
	if r.Last > r.Started+clockError && !r.hasEvent(r.Last) {
		c.reportf(WorkEnds, "latest due time has no event", "%+v", *r)
	}
	c.runsEnd()
	// A repair cannot give the group an event that the producer has lost before.
	owed := func(t Tick) bool {
		return !slices.ContainsFunc(c.Restores, func(o Restore) bool { return !o.Producer && c.mayLose(t, o.At) })
	}
	for _, t := range r.Ticks {
		if owed(t) && c.effectsAt(t.Due) < r.eventsAt(t.Due, owed) {
			c.reportf(WorkEnds, "recurring event has no effect", "%+v", t)
		}
	}
}

// mayLose reports whether a producer's restore may have removed the row of t by some time. The commit of
// the row lies between Recorded and Sent.
func (c *checker) mayLose(t Tick, by Time) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool {
		return r.Producer && r.At < by+clockError && r.Backup < t.Sent && t.Recorded < r.At
	})
}

// orphanedTicks returns the ids of the recurring events that a row of a comparison may call orphans.
func (c *checker) orphanedTicks(v *Comparison, r *Row) (ids []string) {
	for _, t := range c.Recurring.Ticks {
		late := r.Late != 0 && t.Recorded+r.Late < v.End
		if r.Topic == c.Recurring.Topic && (late || c.mayLose(t, v.End)) {
			ids = append(ids, t.ID)
		}
	}
	return ids
}
