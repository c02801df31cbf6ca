package model

import "slices"

// inOrder checks promise 2: the effects of a key are in order, except where an operator or a stated
// policy asked otherwise.
func (c *checker) inOrder() {
	for _, s := range c.stories {
		for _, o := range c.byKey[s.key()] {
			if !o.applied() || s.applied() && s.effects[0] <= o.effects[0] {
				continue
			}
			if rule := c.overtaking(s, o); rule != "" {
				c.blame(s, InOrder, rule, "overtaken by ", o.ID)
				break
			}
		}
	}
}

// overtaking returns the rule, if any, that forbids to apply o while s is not applied.
func (c *checker) overtaking(s, o *story) string {
	switch {
	case s.ordered(Apply) > 0: // the operator knows that it is overtaken
		return ""
	case s.applied() && o.Due == 0 && o.outdates(s):
		return "older version applied after a newer one"
	case c.Unordered, s.is(Published): // a copy of a letter in a topic is new to the group; promise 6 counts these
		return ""
	case !s.before(o), s.discarded(), s.erasedAndForgotten(): // promise 5 is about discarded events
		return ""
	case s.optional() && (!s.applied() || len(s.sent) > 1): // the group may skip it, or have only a late copy
		return ""
	case !s.applied() && s.is(Waiting) && (s.leftOutOfBackfill() || c.snapshotBefore(s, o)): // the broker's copy is dropped in its turn
		return ""
	case c.placeLost(s, o), c.repairedByNumber(s, o, o.group.Name, c.End.Effects[o.effects[0]].At), c.forcedPast(s, o):
		return ""
	case s.applied() && !c.mayFollow(s, o):
		return "applied out of order"
	case !s.applied() && !s.group.Passes && s.is(Dead, Waiting) && (s.group.KeepsIDs == 0 || len(s.sent) < 2):
		return "held key went on"
	}
	return ""
}

// snapshotBefore reports whether the change of s has taken effect before o, as part of a snapshot.
func (c *checker) snapshotBefore(s, o *story) bool {
	return c.keyHas(s, func(m *story) bool { return m.contains(s) && m.applied() && m.effects[0] < o.effects[0] })
}

// before reports whether s comes before o in their key. A scheduled event gets its place when it is
// sent. A snapshot has only its version.
//
// A scheduled event and a concurrent one can commit against the order of their numbers. A relay goes by the
// commits and a backfill by the numbers, so a group must keep the order of the one that gave it the events.
func (s *story) before(o *story) bool {
	switch {
	case s.SnapshotFor != "" || o.SnapshotFor != "":
		return false
	case s.recordedBefore(o):
		return true
	case s.concurrentWith(o) && !o.recordedBefore(s) && s.past+o.past != 0:
		return s.past != 0 && (o.past == 0 || s.past < o.past)
	}
	return s.Due+o.Due != 0 && s.sent != nil && o.sent != nil && s.sent[0] < o.sent[0]
}

func (s *story) recordedBefore(o *story) bool { return s.Due == 0 && s.place < o.place }

// mayFollow reports whether a redrive allows s after the later event o. A plain redrive must be
// refused if the group knows by then that o is newer.
func (c *checker) mayFollow(s, o *story) bool {
	known := s.Version == 0 && s.Due == 0 && s.group.KeepsIDs == 0
	return s.group.Passes && slices.ContainsFunc(s.orders, func(r Order) bool {
		return r.Action == RedriveOutOfOrder || r.Action == Redrive && (!known || !slices.Contains(r.Applied, o.ID))
	})
}

// repairedByNumber reports whether a repair explains that the group got o first, at the time got, although
// s was sent first. The two must be concurrent, and o must have the lower number: a relay sends what has
// committed, and the lower number may commit later.
//
// The repair must have given o to the group, which it may also do while o still waits on the broker. Or it
// has relied on a late copy of o, because the broker had the copies in the order of their numbers.
func (c *checker) repairedByNumber(s, o *story, group string, got Time) bool {
	first, second := c.End.Numbers[o.ID], c.End.Numbers[s.ID]
	if !s.concurrentWith(o) || first == 0 || first >= second {
		return false
	}
	given := slices.ContainsFunc(c.Repaired, func(r Repaired) bool {
		return r.Group == group && r.ID == o.ID && r.Begin < got && !c.lostByConsumer(r.Begin)
	})
	return given || c.afterSetBack(o, Lacks.copied, func(v *Comparison, _ *Row) bool { return v.Begin < got })
}

// forcedPast reports whether an operator has let o overtake s, which is older than its group. No repair
// gives the group such an event, and a broker such as SQS does not say whether it will still deliver it.
// So a repair refuses the key, and with --out-of-order it does not promise the order.
func (c *checker) forcedPast(s, o *story) bool {
	forced := func(m *story) bool {
		return slices.ContainsFunc(c.Repaired, func(r Repaired) bool { return r.Forced && r.Group == m.group.Name && r.ID == m.ID })
	}
	return s.optional() && forced(o) && !forced(s)
}

func (s *story) concurrentWith(o *story) bool { return s.movedDuring(o) || o.movedDuring(s) }

// movedDuring reports whether a relay may have moved the scheduled event s to the outbox while the
// transaction that recorded o was open.
func (s *story) movedDuring(o *story) bool {
	return s.Due != 0 && o.Due == 0 && s.sent != nil && o.write.Begin < s.sent[0] && max(s.Due, s.write.Begin) < max(o.write.End, o.write.Committed)
}
