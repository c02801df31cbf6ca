package model

import (
	"slices"
	"time"
)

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

// Failure is a group in which `seambus status` has counted failing events.
type Failure struct {
	At           Time
	Group, Topic string
	Events       int
}

// failures checks that status counts no more failing events than have failed, however many processes have
// tried them. An attempt has no topic and no id if its payload could not be read, or if it is the saga's.
func (c *checker) failures() {
	for _, f := range c.Failures {
		failed, counted := 0, map[string]bool{}
		for _, try := range slices.Concat(c.Tries, c.OtherFailed) {
			if ofTopic := try.Topic == f.Topic || try.Topic == ""; ofTopic && try.Group == f.Group && try.Result != Fine && try.Begin <= f.At {
				if !counted[try.ID] {
					failed++
				}
				counted[try.ID] = try.ID != ""
			}
		}
		if f.Events > failed {
			c.reportf(WorkEnds, "status blames a group for failures that it did not have", "%s in %s at %s: %d events, but %d have failed", f.Topic, f.Group, seconds(f.At), f.Events, failed)
		}
	}
}
