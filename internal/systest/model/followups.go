package model

import "slices"

// FollowUp is an event that the handler of a group has recorded. It has no id of its own. Cause and Name
// are the id and the name of the handled event.
type FollowUp struct{ Group, Cause, Name string }

// followUps checks promise 1 for follow-up events. Each that a committed call has recorded takes effect
// once, also if it equals another one of that call, and if a restore lets the handler run again and
// record it with other content.
func (c *checker) followUps() {
	if c.FollowUps == 0 {
		return
	}
	effects, caused := map[FollowUp]int{}, map[groupID]bool{}
	for _, f := range c.End.FollowUps {
		effects[f]++
	}
	for i, f := range c.End.FollowUps {
		s := c.byID[groupID{f.Group, f.Cause}]
		caused[groupID{f.Group, f.Cause}] = true
		switch {
		case slices.Index(c.End.FollowUps, f) < i:
		case s == nil || !s.applied() && !c.callUndone(s):
			c.reportf(OneState, "follow-up event without a committed call", "%+v", f)
		case effects[f] > c.FollowUps:
			c.blame(s, OneState, "follow-up event applied twice", effects[f], " effects of ", c.FollowUps, " events")
		case effects[f] < c.FollowUps && s.applied():
			c.blame(s, OneState, "one of equal follow-up events lost", effects[f], " effects of ", c.FollowUps, " events")
		}
	}
	for _, s := range c.stories {
		if s.applied() && !caused[groupID{s.group.Name, s.ID}] {
			c.blame(s, OneState, "follow-up events lost")
		}
	}
}

// callUndone reports whether a consumer's restore may have undone a committed call with s. Its follow-up
// events may have been sent by then.
func (c *checker) callUndone(s *story) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool {
		return !r.Producer && slices.ContainsFunc(s.calls, func(call Call) bool { return call.Result == Fine && call.Begin < r.At })
	})
}
