package model

import "slices"

// automaticRedrives checks that a process redrives only an event that another one could not read, and at most
// once for each such failure. So it repeats no failure of a handler, and no event that nobody can read.
func (c *checker) automaticRedrives() {
	for _, s := range c.stories {
		redrives, allowed := count(s.orders, func(o Order) bool { return o.Automatic }), 0
		if s.NeedsRollout {
			allowed = s.results(Unreadable)
		}
		if c.Watching.KeyMissing != 0 { // an event without its encryption key is unavailable until it is given up
			allowed += count(s.tries, func(t Try) bool { return t.Result == Unavailable })
		}
		if redrives > allowed {
			c.blame(s, NoHarm, "automatic redrive without a reason", redrives, " redrives, ", allowed, " allowed")
		}
	}
}

// rolloutsEnd checks that no dead letter of the older release remains, unless a later event may have passed it.
func (c *checker) rolloutsEnd() {
	for _, s := range c.stories {
		unread := slices.ContainsFunc(s.records, func(r Record) bool { return r.Status == Dead && r.Contract })
		overtaken := s.group.Passes && c.keyHas(s, func(o *story) bool {
			return o.applied() && (c.Unordered || !o.before(s) || o.outdates(s) || o.wasDead() || len(o.sent) > 1)
		})
		if s.NeedsRollout && unread && !overtaken {
			c.blame(s, WorkEnds, "readable dead letter not redriven")
		}
	}
}
