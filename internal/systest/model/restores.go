package model

import "slices"

// Restore says that a database was set back to a backup, and that an operator has then followed the
// runbook. All promises hold as if nothing had happened, with two exceptions. A consumer's database
// loses the orders that were given in between. A producer's database loses the writes: their events
// still reach the groups, and are orphans there.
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
