package model

import "time"

// Age is what `seambus status` says about the oldest event that waits for a group.
type Age struct {
	At           Time
	Group, Topic string
	// Told is negative if the age is unknown.
	Told time.Duration
	// Real is not from the report. An event has waited on the broker for at least this time.
	Real time.Duration
}

// ages checks that an operator is told the real age or none, and never a smaller one.
func (c *checker) ages() {
	for _, a := range c.Ages {
		if a.Told >= 0 && a.Told < a.Real {
			c.reportf(WorkEnds, "status tells too small an age", "%s in %s at %s: %v, but an event has waited for %v", a.Topic, a.Group, seconds(a.At), a.Told, a.Real)
		}
	}
}
