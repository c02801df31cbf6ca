package model

import (
	"slices"
	"time"
)

// CrashLoop is a period in which the only process of a group was killed repeatedly, for a reason
// other than its events. It ended before any event could reach its last call.
type CrashLoop struct {
	Begin, End Time
	Group      string
}

// releaseWithin allows for the redelivery delay of a suspect that was postponed.
const releaseWithin = 2 * time.Second

// crashLoops checks that the events which a crash loop interrupted run concurrently as soon as one of
// them has succeeded. [checker.attempts] checks that none is dead-lettered.
func (c *checker) crashLoops() {
	for _, loop := range c.CrashLoops {
		suspects := map[string]*Call{} // the first successful call after the loop
		for _, call := range c.Calls {
			if call.Group == loop.Group && loop.Begin <= call.Begin && call.Begin < loop.End {
				suspects[call.ID] = nil
			}
		}
		var survivals []Time
		for i, call := range c.Calls {
			if first, is := suspects[call.ID]; is && first == nil && call.Group == loop.Group && call.Begin > loop.End && call.Result == Fine {
				suspects[call.ID], survivals = &c.Calls[i], append(survivals, call.End)
			}
		}
		for id, call := range suspects {
			if call != nil && call.Begin > slices.Min(survivals)+releaseWithin+c.Slack {
				c.reportf(WorkEnds, "suspect waits after another one has survived", "%s began at %s, and the first one ended at %s",
					id, seconds(call.Begin), seconds(slices.Min(survivals)))
			}
		}
	}
}
