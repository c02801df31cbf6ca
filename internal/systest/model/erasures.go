package model

import (
	"slices"
	"time"
)

// Erasure is a run of `seambus erase` for a key of all topics, or for one id.
type Erasure struct {
	Begin, End Time
	Key        string
	// Unhandled is true if the operator has allowed to give up events.
	Unhandled bool
	// Complete and Doubts are those of the report.
	Complete bool
	Doubts   []string
	// AwaitsRelay is true if the only doubt is that a relay may still write an erased event to the transport sql, or
	// to the payload store.
	AwaitsRelay bool
	// Erased and Kept are the ids in the report. Groups are those that it vouches for.
	Erased, Kept, Groups []string
	// Instance is true if the report says that a saga's instance with the id Key is erased.
	Instance bool
	// Partly has the places in which the report shows a kept event as erased.
	Partly []Place
	// Left is not from the report. It has the columns in which a search has then found the selected content.
	Left []string
}

// Place is an event in a group. An empty Group stands for the outbox.
type Place struct{ Group, ID string }

// erasures checks promise 5 for them. Promise 1 notices an event that was erased without permission.
func (c *checker) erasures() {
	for i := range c.Erasures {
		e := &c.Erasures[i]
		c.erasureReport(e)
		for _, s := range c.stories {
			c.erasure(e, s)
		}
		c.erasureOfSaga(e)
	}
}

// erasureReport checks that a report is complete if it can be, and that this is then true.
func (c *checker) erasureReport(e *Erasure) {
	forbid := func(broken bool, rule string, detail any) {
		if broken {
			c.reportf(DecisionsStand, rule, "%v, at %s", detail, seconds(e.Begin))
		}
	}
	// A late copy is new to a group that has deleted its id, and a backfill may have read the event before.
	forgets := slices.ContainsFunc(c.Groups, func(g Group) bool { return g.KeepsIDs > 0 })
	backfills := slices.ContainsFunc(c.Groups, func(g Group) bool { return g.From != 0 && !slices.Contains(e.Groups, g.Name) })
	outside := slices.ContainsFunc(c.Groups, func(g Group) bool { return g.LetterTopic }) // the command cannot erase these letters
	forbid(e.Unhandled && len(e.Kept) > 0, "erasure kept events against the order", e.Kept)
	forbid(e.Complete && len(e.Kept) > 0, "complete erasure has kept events", e.Kept)
	forbid(e.Complete && len(e.Left) > 0 && !forgets, "complete erasure has left content", e.Left)
	forbid(!e.Complete && len(e.Kept) == 0 && !backfills && !outside && !c.mayAwaitRelay(e), "erasure is not complete without a reason", e.Doubts)
	for _, p := range e.Partly {
		earlier := slices.ContainsFunc(c.erasuresOf(p.ID), func(o Erasure) bool { return o.End < e.Begin })
		forbid(!earlier && !c.mayReopen(p.ID, e), "event is partly erased without a reason", p)
	}
}

// relayTime is how long a relay may write an event to the transport sql after its erasure in the outbox.
const relayTime = time.Minute

// mayAwaitRelay reports whether e rightly waits for a relay. One of its events must have been erased lately, with
// the permission that an unpublished event needs.
func (c *checker) mayAwaitRelay(e *Erasure) bool {
	return e.AwaitsRelay && slices.ContainsFunc(c.Erasures, func(o Erasure) bool {
		shared := slices.ContainsFunc(o.Erased, func(id string) bool { return slices.Contains(e.Erased, id) })
		return shared && o.Unhandled && o.Begin <= e.Begin && e.Begin < o.End+relayTime
	})
}

// mayReopen reports whether an event may have become unhandled again between its first erasure in some
// place and the end of e: a group has deleted its id, or an operator has ordered to apply it. One
// transaction cannot cover all groups, so the event is then kept although some places are erased.
func (c *checker) mayReopen(id string, e *Erasure) bool {
	return slices.ContainsFunc(c.Groups, func(g Group) bool {
		s := c.byID[groupID{g.Name, id}]
		return s != nil && (s.outlived(g.KeepsIDs, e.End) || s.orderedBetween(0, e.End, Apply))
	})
}

// erasureOfSaga checks that no instance has a step from before its erasure, or one of an erased event
// from after it.
func (c *checker) erasureOfSaga(e *Erasure) {
	for i := range c.Sagas {
		s := &c.Sagas[i]
		back := func(step SagaStep) bool {
			return e.Instance && step.At < e.Begin || step.At > e.End && slices.Contains(e.Erased, step.Event)
		}
		if s.ID == e.Key && slices.ContainsFunc(s.Steps, back) {
			c.reportf(DecisionsStand, "erased step is in a saga", "%+v, erased at %s", *s, seconds(e.Begin))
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

// erasuresOf returns the erasures that have erased an id in all places.
func (c *checker) erasuresOf(id string) []Erasure {
	return slices.DeleteFunc(slices.Clone(c.Erasures), func(e Erasure) bool { return !slices.Contains(e.Erased, id) })
}

// erasuresIn adds those that have erased it only in g, or in the outbox from which g has its backfill.
func (c *checker) erasuresIn(g *Group, id string) []Erasure {
	all := c.erasuresOf(id)
	for i := range c.Erasures {
		e := &c.Erasures[i]
		if slices.Contains(e.Partly, Place{g.Name, id}) || g.From != 0 && slices.Contains(e.Partly, Place{ID: id}) {
			all = append(all, *e)
		}
	}
	return all
}

func unhandledIn(erasures []Erasure) bool {
	return slices.ContainsFunc(erasures, func(e Erasure) bool { return e.Unhandled })
}

// erasedForGood reports whether an erasure explains why the group lacks the event.
func (s *story) erasedForGood() bool { return unhandledIn(s.erasures) || s.leftOutOfBackfill() }

// leftOutOfBackfill reports whether the event is erased, and its group began with a backfill.
func (s *story) leftOutOfBackfill() bool { return len(s.erasures) > 0 && s.group.From != 0 }

// triesWithoutPayload counts the attempts of a copy that is new to the group, and whose payload an erasure has deleted
// from the store. The group cannot read such a copy, so it must dead-letter it.
func (s *story) triesWithoutPayload() int {
	return count(s.tries, func(t Try) bool {
		return t.PayloadDeleted && t.Result == Failed && slices.ContainsFunc(s.erasures, func(e Erasure) bool {
			return e.Begin <= t.At && (s.outlived(s.group.KeepsIDs, t.At) || !slices.Contains(e.Groups, s.group.Name))
		})
	})
}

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

// forgottenBetween reports whether the event was erased unhandled in this time, and the retentions may then
// have deleted its records. A copy that arrives afterwards is a new event.
func (s *story) forgottenBetween(from, to time.Duration) bool {
	return s.erasedAndForgotten() && slices.ContainsFunc(s.erasures, func(e Erasure) bool {
		return e.Unhandled && e.End >= from && e.Begin+max(s.group.KeepsIDs, s.group.KeepsDiscarded) <= to
	})
}
