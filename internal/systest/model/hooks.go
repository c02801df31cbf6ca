package model

import "slices"

// Hook is the outcome of a group's dead-letter hook for one event.
type Hook struct {
	Group, ID string
	// MustFail is true if the hook fails for this event after it has written its effect.
	MustFail bool
}

// hooks checks promise 1 for dead-letter hooks. A hook takes effect at most once per event, and only if
// the event was dead-lettered. If its handler's failure has made an event a dead letter, either the hook
// has taken effect, or the dead letter shows that it has failed.
func (c *checker) hooks() {
	if !c.Hooks {
		return
	}
	effects, failed := map[groupID]int{}, map[groupID]bool{}
	for _, h := range c.End.Hooks {
		if effects[groupID{h.Group, h.ID}]++; h.MustFail {
			c.reportf(OneState, "failed hook not rolled back", "%+v", h)
		}
	}
	for _, h := range c.End.FailedHooks {
		if failed[groupID{h.Group, h.ID}] = true; !h.MustFail && len(c.Disturbances) == 0 && c.Virtual {
			c.reportf(OneState, "hook failed without a reason", "%+v", h)
		}
	}
	for _, s := range c.stories {
		id := groupID{s.group.Name, s.ID}
		dead := slices.ContainsFunc(s.records, func(r Record) bool { return r.Status == Dead })
		switch n := effects[id]; {
		case n > 1:
			c.blame(s, OneState, "hook applied twice", n, " effects")
		case n == 1 && failed[id]:
			c.blame(s, OneState, "dead letter shows a failure of a hook that took effect")
		case n == 1 && !dead && len(s.orders)+len(s.erasures) == 0:
			c.blame(s, OneState, "hook applied without a dead letter")
		case n == 0 && dead && !failed[id] && s.needsHook():
			c.blame(s, OneState, "dead letter without its hook")
		}
	}
}

// needsHook reports whether the dead letter of s is certainly due to its handler. The hook does not run
// for an event that could not be decoded, or that an operator has dead-lettered.
func (s *story) needsHook() bool {
	return len(s.calls) > 0 && !s.NeedsRollout &&
		s.results(Unreadable)+s.triesWithoutPayload() == 0 &&
		!slices.ContainsFunc(s.orders, func(o Order) bool { return o.Action == GiveUp })
}
