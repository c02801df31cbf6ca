package model

import "slices"

// Trace is what `seambus trace` says about an event and a group after the work has ended.
type Trace struct{ Group, ID, State string }

// traces checks that the answer agrees with effects and records. A group that deletes its ids may have
// lost these, or have several.
func (c *checker) traces() {
	for _, t := range c.Traces {
		s := c.byID[groupID{t.Group, t.ID}]
		if s == nil || s.group.KeepsIDs > 0 {
			continue
		}
		if fits := c.answersFor(s); !slices.Contains(fits, t.State) {
			c.blame(s, OneState, "trace gives a wrong answer", "it says ", t.State, ", want one of ", fits)
		}
	}
}

func (c *checker) answersFor(s *story) (fits []string) {
	switch {
	case s.applied() && s.reusedAt != 0: // the answer may be about the other event
		return []string{"applied", "missing"}
	case s.applied():
		return []string{"applied"}
	case s.is(Dead, Stale):
		return []string{"stored"}
	case s.is(Waiting):
		return []string{"stored", "on its way"}
	case s.is(Dropped, Discarded):
		fits = []string{"discarded"}
	case s.group.LeavesOut && s.optional(): // unknown if it was published much later
		fits = []string{"before the group's time", "unknown"}
	default:
		fits = []string{"unknown"}
	}
	if c.inSnapshot(s) {
		fits = append(fits, "applied")
	}
	if len(s.erasures) > 0 || s.ordered(Erase) > 0 {
		fits = append(fits, "erased")
	}
	return fits
}
