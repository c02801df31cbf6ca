package model

import "slices"

// Restore says that a database was set back to a backup, and that an operator has then followed the
// runbook. All promises hold as if nothing had happened, with two exceptions. A consumer's database
// loses the orders that were given in between. A producer's database loses the writes: their events
// still reach the groups, and are orphans there. After both, see lostByBoth and staysMissing.
type Restore struct {
	Backup, At Time
	Producer   bool
}

func (r Restore) undoes(at Time) bool { return r.Backup < at && at < r.At }

// lostByConsumer reports whether a restore has undone an order.
func (c *checker) lostByConsumer(o *Order) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return !r.Producer && r.undoes(o.Begin) })
}

// setBackBetween reports whether a restore has undone what the inboxes stored at some time in a period.
func (c *checker) setBackBetween(from, to Time) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return !r.Producer && r.Backup < to && from < r.At })
}

// lostByProducer reports whether a restore has undone the write of an event by some time.
func (c *checker) lostByProducer(s *story, by Time) bool {
	return slices.ContainsFunc(c.Restores, func(r Restore) bool { return r.Producer && r.At < by && r.undoes(s.write.Begin) })
}

// orphanBehindRepair reports whether the producer has lost s, and a repair has then put o in front of the
// broker's events. A repair orders only the events that an outbox has.
func (c *checker) orphanBehindRepair(s, o *story) bool {
	return c.lostByProducer(s, o.write.Begin) && slices.ContainsFunc(c.byKey[s.key()], func(lost *story) bool {
		return lost.place >= o.place && slices.Contains(c.Lost, lost.ID)
	})
}

// afterSetBack reports whether a consumer's restore has removed the record of s while the broker had no
// copy, and the repair that followed fits.
func (c *checker) afterSetBack(s *story, fits func(*Comparison, *Row) bool) bool {
	for i := range c.Comparisons {
		v := &c.Comparisons[i]
		for j := range v.Rows {
			r := &v.Rows[j]
			gone := r.Group == s.group.Name && r.Topic == s.write.Topic && slices.Contains(r.Lacks.Gone, s.ID)
			if gone && c.setBackBetween(s.write.Begin, v.Begin) && fits(v, r) {
				return true
			}
		}
	}
	return false
}

// lostByBoth reports whether restores have removed first the row of s, and then its record. Nothing knows
// of the event then.
func (c *checker) lostByBoth(s *story) bool {
	return c.afterSetBack(s, func(v *Comparison, _ *Row) bool { return c.lostByProducer(s, v.Begin) })
}

// staysMissing reports whether the group lacks s for good, because a repair before some time has refused
// its key: an orphan outdates a missing event, and no outbox says which of the two came first.
func (c *checker) staysMissing(s *story, by Time) bool {
	if s.applied() || s.is(Dead, Waiting, Dropped, Stale, Discarded) || len(s.erasures) > 0 {
		return false
	}
	return c.afterSetBack(s, func(v *Comparison, r *Row) bool {
		return v.End < by && r.Refused > 0 && slices.Contains(r.Missing, s.ID) &&
			slices.ContainsFunc(c.byKey[s.key()], func(m *story) bool {
				return slices.Contains(r.Missing, m.ID) && c.outdatedByOrphan(m, v.Begin)
			})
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
