package model

import "slices"

// Erasure is a run of `seambus erase` for a key of all topics, or for one id.
type Erasure struct {
	Begin, End Time
	Key        string
	// Unhandled is true if the operator has allowed to give up events.
	Unhandled bool
	// Erased and Kept are the ids in the report. Groups are those that it vouches for.
	Erased, Kept, Groups []string
	// Instance is true if the report says that a saga's instance with the id Key is erased.
	Instance bool
	// Partly has the kept ids that the report shows as erased in some place. One group may have forgotten
	// its id while the others were erased.
	Partly []string
}

// erasures checks promise 5 for them. Promise 1 notices an event that was erased without permission.
func (c *checker) erasures() {
	for i := range c.Erasures {
		e := &c.Erasures[i]
		if e.Unhandled && len(e.Kept) > 0 {
			c.reportf(DecisionsStand, "erasure kept events against the order", "%v", e.Kept)
		}
		for _, s := range c.stories {
			c.erasure(e, s)
		}
	}
}

func (c *checker) erasure(e *Erasure, s *story) {
	stored := slices.Contains(c.End.Stored, s.ID)
	switch {
	case !slices.Contains(e.Erased, s.ID):
		if stored && e.Key != "" && s.write.Key == e.Key && s.write.End < e.Begin && !slices.Contains(e.Kept, s.ID) {
			c.blame(s, DecisionsStand, "erasure missed an event")
		}
	case stored:
		c.blame(s, DecisionsStand, "erased content is in the outbox")
	case !slices.Contains(e.Groups, s.group.Name), s.group.KeepsIDs > 0: // a late copy may be new to the group
	case s.is(Dead, Waiting, Stale), c.appliedAfter(s, e.End), slices.ContainsFunc(s.records, func(r Record) bool { return r.Content }):
		c.blame(s, DecisionsStand, "erased event came back")
	case !s.is(Handled, Dropped):
		c.blame(s, OneState, "erased without a record")
	}
}

// erasuresOf returns the erasures that have erased an id in some or all places.
func (c *checker) erasuresOf(id string) []Erasure {
	return slices.DeleteFunc(slices.Clone(c.Erasures), func(e Erasure) bool { return !slices.Contains(e.Erased, id) && !slices.Contains(e.Partly, id) })
}

func unhandledIn(erasures []Erasure) bool {
	return slices.ContainsFunc(erasures, func(e Erasure) bool { return e.Unhandled })
}

// erasedForGood reports whether an erasure explains why the group lacks the event.
func (s *story) erasedForGood() bool { return unhandledIn(s.erasures) || s.leftOutOfBackfill() }

// leftOutOfBackfill reports whether the event is erased, and its group began with a backfill.
func (s *story) leftOutOfBackfill() bool { return len(s.erasures) > 0 && s.group.From != 0 }

// erasedTimers counts the scheduled events of a topic that were erased and never sent.
func (c *checker) erasedTimers(topic string) (n int) {
	for i := range c.Writes {
		if w := &c.Writes[i]; w.Topic == topic {
			n += count(w.Events, func(e Event) bool { return e.Due != 0 && c.sent[e.Name] == nil && unhandledIn(c.erasuresOf(e.ID)) })
		}
	}
	return n
}

// erasedAndForgotten reports whether retentions delete both records of an event that was erased unhandled.
// A late copy is then new to the group, as after a discard.
func (s *story) erasedAndForgotten() bool {
	return unhandledIn(s.erasures) && s.group.KeepsIDs > 0 && s.group.KeepsDiscarded > 0
}
