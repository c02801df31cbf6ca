package model

import (
	"cmp"
	"slices"
	"time"
)

// workEnds checks promise 3: when faults stop, all work ends.
func (c *checker) workEnds() {
	if c.End.Unsent+c.End.Unacked > 0 {
		c.reportf(WorkEnds, "events stay in transit", "%d in the outbox, %d on the broker", c.End.Unsent, c.End.Unacked)
	}
	if c.End.Unswept > 0 {
		c.reportf(WorkEnds, "retention of the outbox not carried out", "%d events", c.End.Unswept)
	}
	c.twinsEnd()
	c.rolloutsEnd()
	c.recurringEnds()
	c.watchersEnd()
	held, heldKeys := map[groupKey]bool{}, map[string]int{}
	for _, s := range c.stories {
		if !s.group.Passes && s.is(Dead) && s.write.Key != "" && !held[s.key()] {
			held[s.key()] = true
			heldKeys[s.group.Name]++
		}
	}
	for _, s := range c.stories {
		if s.is(Waiting) && !held[s.key()] {
			c.blame(s, WorkEnds, "waits without a dead letter")
		}
		if s.unswept() {
			c.blame(s, WorkEnds, "retention of the inbox not carried out")
		}
	}
	for _, g := range c.Groups {
		if n := c.End.HeldKeys[g.Name]; n > heldKeys[g.Name] {
			c.reportf(WorkEnds, "key held without a dead letter", "%s holds %d keys, %d have a letter", g.Name, n, heldKeys[g.Name])
		}
	}
}

func (s *story) unswept() bool {
	g := s.group
	return g.KeepsIDs > 0 && s.is(Handled) || g.KeepsDead > 0 && s.is(Dead) || g.KeepsDiscarded > 0 && s.is(Discarded) ||
		g.KeepsStale > 0 && s.is(Stale)
}

// sameInstant covers facts of one moment in virtual time, which a history still gives different times.
const sameInstant = time.Millisecond

// shutdowns checks that a shutdown waits only for running handlers. Handlers of other processes
// count too, because they may have locked what the stopping process needs. It also checks that
// the process begins no handler. The calls of a batch are left out, because they begin one by one.
func (c *checker) shutdowns() {
	calls := slices.SortedFunc(slices.Values(c.Calls), func(a, b Call) int { return cmp.Compare(a.Begin, b.Begin) })
	for _, s := range c.Shutdowns {
		idle, busyUntil := Time(0), s.Begin
		for _, call := range calls {
			if c.Virtual && call.Process == s.Process && !call.Batch && call.Begin > s.Begin+sameInstant {
				c.reportf(WorkEnds, "handler began after the stop", "%s in %s at %s", call.ID, s.Process, seconds(call.Begin))
			}
			if call.Begin < s.End {
				idle += max(call.Begin-busyUntil, 0)
				busyUntil = max(busyUntil, call.End)
			}
		}
		if idle += max(s.End-busyUntil, 0); idle > c.Slack {
			c.reportf(WorkEnds, "shutdown waited without a handler", "%s for %s from %s", s.Process, seconds(idle), seconds(s.Begin))
		}
	}
}
