package model

import "slices"

// Events of different keys may have one ID on the wire. Each has its own story, so no other rule allows a
// group to drop one as the duplicate of another. A group may only dead-letter all but one of them at once.

// lostItsID reports whether another event may have taken the ID of s. That event has reached a handler, or
// is stored without a contract break.
func (c *checker) lostItsID(s *story) bool {
	return s.SharedID != "" && slices.ContainsFunc(c.stories, func(o *story) bool {
		stored := slices.ContainsFunc(o.records, func(r Record) bool { return !r.Contract })
		return o != s && o.group == s.group && o.SharedID == s.SharedID && (len(o.calls) > 0 || stored)
	})
}

// redrivenAfterCollision reports whether, in this period, the inbox has refused s because of its ID, and an operator
// has redriven the dead letter. Like any redrive, that ends the delay and resets the attempts.
func (c *checker) redrivenAfterCollision(s *story, from, to Time) bool {
	return c.lostItsID(s) && slices.ContainsFunc(s.tries, func(t Try) bool {
		return t.IDTaken && from <= t.At && t.At <= to && s.orderedBetween(t.At, to, Redrive, RedriveOutOfOrder)
	})
}

// derivedID returns the derived ID under which s was first redriven before some time, or "". Only an event
// that has lost its ID may have one.
func (c *checker) derivedID(s *story, at Time) string {
	i := slices.IndexFunc(s.orders, func(o Order) bool {
		return o.DerivedID != "" && o.Begin < at && (o.Action == Redrive || o.Action == RedriveOutOfOrder)
	})
	if i < 0 || !c.lostItsID(s) {
		return ""
	}
	return s.orders[i].DerivedID
}
