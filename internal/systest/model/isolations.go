package model

import "slices"

// Isolation is a period in which one process could not reach its database. The group had another process that
// could, and was not paused. The period was long enough for that one to take over.
type Isolation struct {
	Begin, End     Time
	Group, Process string
	// During has the ids of healthy events of new keys that were recorded in the period. After has one that was
	// recorded when the period had ended, and all other processes of the group had stopped.
	During, After []string
}

// FinishedBy returns the first attempt of a group that has had no error with an event, or nil.
func (h *History) FinishedBy(group, id string) *Try {
	for i := range h.Tries {
		if t := &h.Tries[i]; t.Group == group && t.ID == id && t.Result == Fine {
			return t
		}
	}
	return nil
}

// isolations checks the promises 3 and 4 for a process that alone has lost its database.
func (c *checker) isolations() {
	for _, x := range c.Isolations {
		for _, id := range x.During {
			if s := c.byID[groupID{x.Group, id}]; s != nil {
				c.passesIsolation(x, s)
			}
		}
		for _, id := range x.After {
			if t := c.FinishedBy(x.Group, id); t == nil || t.Process != x.Process {
				c.reportf(WorkEnds, "process has not returned with its database", "%s since %s has not handled %s", x.Process, seconds(x.End), id)
			}
		}
	}
}

// passesIsolation is stricter than [checker.attempts], which allows a durable attempt for each failed statement.
func (c *checker) passesIsolation(x Isolation, s *story) {
	if t := c.FinishedBy(x.Group, s.ID); t == nil || t.At > x.End {
		c.blame(s, WorkEnds, "waits for a process without its database", x.Process, " from ", seconds(x.Begin), " to ", seconds(x.End))
	}
	failed := count(s.tries, func(t Try) bool {
		isolated := t.Process == x.Process && t.Begin < x.End
		return !isolated && (t.Result != Fine || t.Interrupted)
	})
	if slices.ContainsFunc(s.calls, func(call Call) bool { return call.Begin < x.End && call.Attempt-1 > failed }) {
		c.blame(s, NoHarm, "attempt used by a process without its database", x.Process)
	}
	if s.wasDead() && failed == 0 && s.ordered(GiveUp) == 0 {
		c.blame(s, NoHarm, "given up by a process without its database", x.Process)
	}
}
