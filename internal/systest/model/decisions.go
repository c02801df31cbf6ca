package model

import (
	"math"
	"slices"
)

// decisionsStand checks promise 5: an operator's decision stands, also against a late copy of the
// event. It ends only when the group's retentions have deleted both the id and the letter.
func (c *checker) decisionsStand() {
	for _, s := range c.stories {
		if s.ordered(Apply) > 0 && !s.applied() && !s.is(Dead, Waiting) && !s.publishedAfter(Apply) && !s.discarded() && !unhandledIn(s.erasures) {
			c.blame(s, DecisionsStand, "stale event not applied on order")
		}
		if s.group.KeepsIDs > 0 && s.group.KeepsDiscarded > 0 {
			continue
		}
		if slices.ContainsFunc(s.orders, func(o Order) bool { return c.undone(s, o) }) {
			c.blame(s, DecisionsStand, "discarded event came back")
		}
		if slices.ContainsFunc(s.orders, func(o Order) bool { return c.wentOn(s, o) }) {
			c.blame(s, DecisionsStand, "event went on after it was given up")
		}
		if i := slices.IndexFunc(s.records, func(r Record) bool { return r.Content }); i >= 0 && s.ordered(Erase) > 0 {
			c.blame(s, DecisionsStand, "erased content is stored", "in the record ", s.records[i].Status)
		}
	}
}

// publishedAfter reports whether the event has failed after such an order, and its letter went to a topic.
func (s *story) publishedAfter(a Action) bool {
	return slices.ContainsFunc(s.exits, func(e Exit) bool { return e.Status == Published && s.orderedBetween(0, e.At, a) })
}

// undone reports whether o has discarded the event, and the event went on nevertheless.
func (c *checker) undone(s *story, o Order) bool {
	if o.Action != Discard && o.Action != Erase {
		return false
	}
	return s.is(Dead, Waiting, Stale) || c.appliedAfter(s, o.End) ||
		slices.ContainsFunc(s.orders, func(later Order) bool { return later.Begin > o.End && later.Action != Erase })
}

// wentOn reports whether o has given the event up, and it is not a dead letter without another order.
func (c *checker) wentOn(s *story, o Order) bool {
	if o.Action != GiveUp || s.orderedBetween(o.Begin, math.MaxInt64, Redrive, RedriveOutOfOrder) {
		return false
	}
	return c.appliedAfter(s, o.End) || !s.is(Dead) && !s.discarded() && !unhandledIn(s.erasures)
}

func (c *checker) appliedAfter(s *story, at Time) bool {
	return slices.ContainsFunc(s.effects, func(i int) bool { return c.End.Effects[i].At > at })
}
