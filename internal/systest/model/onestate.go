package model

import "math"

// oneState checks promise 1: for each group, each committed event ends in exactly one state. It is
// applied once, or recorded with the reason why not.
func (c *checker) oneState() {
	for _, e := range c.End.Effects {
		if c.byID[groupID{e.Group, e.ID}] == nil {
			c.reportf(OneState, "effect without a committed event", "%s in %s", e.ID, e.Group)
		}
	}
	for _, s := range c.stories {
		if s.applied() {
			c.appliedOnce(s)
		} else {
			c.hasReason(s)
		}
		for _, r := range s.records {
			if r.Status == Dead && r.Type != s.Type && s.results(Unreadable)+s.triesWithoutPayload() == 0 {
				c.blame(s, OneState, "dead letter without its type")
			}
			if r.Status == Stale && !r.Content {
				c.blame(s, OneState, "stale event without its payload")
			}
		}
	}
	for _, g := range c.Groups {
		effects := count(c.End.Effects, func(e Effect) bool { return e.Group == g.Name })
		if n, counts := c.End.Counters[g.Name]; counts && n != effects {
			c.reportf(OneState, "effect overwritten", "the counter of %s is %d after %d effects", g.Name, n, effects)
		}
	}
}

func (c *checker) appliedOnce(s *story) {
	if len(s.effects) > 1 && !s.outlived(s.group.KeepsIDs, c.End.Effects[s.effects[1]].At) {
		c.blame(s, OneState, "applied twice")
	}
	if s.group.KeepsIDs == 0 && s.is(Dead, Dropped, Discarded, Expired, Stale, StaleExpired) {
		c.blame(s, OneState, "applied and also given up")
	}
	if c.keyHas(s, func(o *story) bool { return o.contains(s) && o.applied() && o.effects[0] < s.effects[0] }) {
		c.blame(s, OneState, "applied again after its snapshot")
	}
}

func (c *checker) hasReason(s *story) {
	inSnapshot := c.inSnapshot(s)
	stale := inSnapshot || c.keyHas(s, func(o *story) bool { return o.applied() && o.outdates(s) })
	switch {
	case s.is(Handled):
		c.blame(s, OneState, "recorded as handled without an effect")
	case s.is(Dead, Waiting, Filtered, Published), s.discarded(), s.optional(), s.erasedForGood():
	case inSnapshot && c.setBackBetween(s.write.Begin, math.MaxInt64): // a repair leaves it out, because its change is applied
	case stale && (s.is(Dropped) || s.group.KeepsIDs > 0):
		if !inSnapshot && !s.group.DropsStale && !s.is(Stale, StaleExpired) && len(s.erasures) == 0 {
			c.blame(s, OneState, "stale event not kept")
		}
	case s.is(Dropped, Discarded, Stale):
		c.blame(s, OneState, "dropped without a reason")
	case c.lostByBoth(s), c.staysMissing(s, math.MaxInt64):
	default:
		c.blame(s, OneState, "lost")
	}
}

// outdates reports whether s makes o stale. A scheduled event is never stale.
func (s *story) outdates(o *story) bool { return o.Due == 0 && o.Version != 0 && s.Version > o.Version }

// contains reports whether s is a snapshot that includes the change of o.
func (s *story) contains(o *story) bool {
	return s.SnapshotFor != "" && o.Due == 0 && o.Version != 0 && s.Version >= o.Version
}
