package model

import "slices"

// Restore says that a database was set back to a backup, and that an operator has then followed the
// runbook. All promises hold as if nothing had happened, with two exceptions. A consumer's database
// loses the orders that were given in between. A producer's database loses the writes: their events
// still reach the groups, and are orphans there. For what a repair then cannot know, see placeLost,
// lostByBoth and staysMissing.
type Restore struct {
	Backup, At Time
	Producer   bool
}

func (r Restore) undoes(at Time) bool { return r.Backup < at && at < r.At }

// lostByConsumer reports whether a restore has undone an order or a repair that began at some time.
func (c *checker) lostByConsumer(began Time) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return !r.Producer && r.undoes(began) })
}

// setBackBetween reports whether a restore has undone what the inboxes stored at some time in a period.
func (c *checker) setBackBetween(from, to Time) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return !r.Producer && r.Backup < to && from < r.At })
}

// lostByProducer reports whether a restore has undone the write of an event by some time.
func (c *checker) lostByProducer(s *story, by Time) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return r.Producer && r.At < by && r.undoes(s.write.Begin) })
}

// rescheduled reports whether s is a scheduled event whose sending a restore has undone by some time. The
// outbox sends it again, in another place of its key.
func (c *checker) rescheduled(s *story, by Time) bool {
	return s.Due != 0 && len(s.sent) > 0 &&
		slices.ContainsFunc(c.Restores, func(r Restore) bool { return r.Producer && r.At < by && r.undoes(s.sent[0]) })
}

// unplaced reports whether, at some time, no outbox has the place in which s was first sent.
func (c *checker) unplaced(s *story, at Time) bool {
	return c.lostByProducer(s, at) || c.rescheduled(s, at)
}

// placeLost reports whether the applied event o may overtake s, because a repair could not put s in front
// of it. A repair orders only the events that an outbox has, in the order that the outbox has.
func (c *checker) placeLost(s, o *story) bool {
	applied := c.End.Effects[o.effects[0]].At
	// The group has lost s, and gets it as a late copy. If the copy already waits, a repair leaves it behind an
	// orphan, which may as well be the earlier event.
	late := c.afterSetBack(s, Lacks.all, func(v *Comparison, r *Row) bool {
		behindOrphan := slices.Contains(r.Lacks.Copied, s.ID) && !slices.Contains(r.Missing, s.ID) && c.lostByProducer(o, v.Begin)
		return v.Begin < applied && (c.unplaced(s, v.Begin) || c.refused(s, v, r) || behindOrphan)
	})
	// The repair of an event puts it and the outbox's earlier events of its key in front of the broker's.
	passes := func(repair Time) bool {
		return repair < applied && c.unplaced(s, repair) && !c.lostByProducer(o, repair)
	}
	behindCopy := slices.ContainsFunc(c.Comparisons, func(v Comparison) bool {
		return v.Repair && passes(v.Begin) && c.waitsBehindRescheduled(o, v.Begin)
	})
	return late || behindCopy || slices.ContainsFunc(c.byKey[s.key()], func(m *story) bool {
		if slices.Contains(c.Lost, m.ID) {
			return (o == m || o.before(m) || c.rescheduled(o, m.write.Begin)) && passes(m.write.Begin)
		}
		return c.afterSetBack(m, Lacks.all, func(v *Comparison, _ *Row) bool { return c.rescheduled(m, v.Begin) && passes(v.Begin) })
	})
}

// waitsBehindRescheduled reports whether a repair gives the group o although nothing is lost. The broker has
// the first copy of a rescheduled event in front of o, or of a later event, and the outbox has them the other
// way round. That looks like a late copy of a lost event.
func (c *checker) waitsBehindRescheduled(o *story, repair Time) bool {
	number := c.End.Numbers
	return number[o.ID] != 0 && c.keyHas(o, func(m *story) bool {
		return c.rescheduled(m, repair) && slices.ContainsFunc(c.byKey[o.key()], func(x *story) bool {
			return x.sent != nil && m.sent[0] < x.sent[0] && x.sent[0] <= repair && number[o.ID] <= number[x.ID] && number[x.ID] < number[m.ID]
		})
	})
}

func (l Lacks) gone() []string   { return l.Gone }
func (l Lacks) copied() []string { return l.Copied }
func (l Lacks) all() []string    { return slices.Concat(l.Gone, l.Copied) }

// afterSetBack reports whether a consumer's restore has removed the record of s, so that s is among these
// ids, and the repair that followed fits.
func (c *checker) afterSetBack(s *story, ids func(Lacks) []string, fits func(*Comparison, *Row) bool) bool {
	for i := range c.Comparisons {
		v := &c.Comparisons[i]
		for j := range v.Rows {
			r := &v.Rows[j]
			lacks := r.Group == s.group.Name && r.Topic == s.write.Topic && slices.Contains(ids(r.Lacks), s.ID)
			if lacks && c.setBackBetween(s.write.Begin, v.Begin) && fits(v, r) {
				return true
			}
		}
	}
	return false
}

// lostByBoth reports whether restores have removed first the row of s, and then its record, while the broker
// had no copy. Nothing knows of the event then.
func (c *checker) lostByBoth(s *story) bool {
	return c.afterSetBack(s, Lacks.gone, func(v *Comparison, _ *Row) bool { return c.lostByProducer(s, v.Begin) })
}

// staysMissing reports whether the group lacks s for good, because a repair before some time has refused it.
func (c *checker) staysMissing(s *story, by Time) bool {
	if s.applied() || s.is(Dead, Waiting, Dropped, Stale, Discarded) || len(s.erasures) > 0 {
		return false
	}
	return c.afterSetBack(s, Lacks.gone, func(v *Comparison, r *Row) bool { return v.End < by && c.refused(s, v, r) })
}

// refused reports whether a repair has rightly left out the key of s: an orphan outdates a missing event, and
// no outbox says which of the two came first.
func (c *checker) refused(s *story, v *Comparison, r *Row) bool {
	return r.Refused > 0 && slices.Contains(r.Missing, s.ID) && slices.ContainsFunc(c.byKey[s.key()], func(m *story) bool {
		return slices.Contains(r.Missing, m.ID) && c.outdatedByOrphan(m, v.Begin)
	})
}

// outdatedByOrphan reports whether, at some time, the group's version of the key made s stale, and only
// orphans had that version.
func (c *checker) outdatedByOrphan(s *story, at Time) bool {
	applied := func(o *story) bool { return o.applied() && c.End.Effects[o.effects[0]].At < at }
	return c.keyHas(s, func(orphan *story) bool {
		return applied(orphan) && orphan.outdates(s) && c.lostByProducer(orphan, at) &&
			!c.keyHas(s, func(o *story) bool { return applied(o) && o.Version >= orphan.Version && !c.lostByProducer(o, at) })
	})
}
