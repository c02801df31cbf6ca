package model

import (
	"slices"
	"time"
)

// Verdict is the status that `seambus verify` gives a report or one of its rows.
type Verdict string

// The verdicts, from best to worst.
const (
	IsComplete Verdict = "complete"
	IsWaiting  Verdict = "waiting"
	IsUnknown  Verdict = "unknown"
	IsMissing  Verdict = "missing"
)

// Comparison is a report of `seambus verify`.
type Comparison struct {
	Begin, End Time
	Verdict    Verdict
	Doubts     []string
	// Final is true if the work had ended.
	Final bool
	// Repair is true if the comparison belongs to a repair.
	Repair bool
	// Opaque is true if the broker does not show which events wait. A lost event may then be unknown.
	Opaque bool
	// KeepsEvents is the retention of the outbox. Zero means longer than the history.
	KeepsEvents time.Duration
	Rows        []Row
}

// Row is what a [Comparison] says about a group and a topic. The group may be that of a saga.
type Row struct {
	Group, Topic     string
	Verdict          Verdict
	Doubts           []string
	Missing, Orphans []string // ids
	// Unsure has the ids of the events that the report calls unknown.
	Unsure []string
	// KeptFrom is set if the report says that it has not checked the events from before that time.
	KeptFrom Time
	// Lacks is not from the report.
	Lacks Lacks
	// Late is not zero if the report warns that an orphan may be an event that was applied so long after its write.
	Late time.Duration
	// Waiting includes held events. Dropped are stale or discarded.
	Applied, Dead, Waiting, Dropped, Unknown int
	// Refused counts the missing events that a repair has left out, because it cannot keep their order.
	Refused int
}

// Lacks has the ids of the events that a group is known to have lost. The broker has a late copy of those
// in Copied, so a report may leave them out.
type Lacks struct{ Gone, Copied []string }

// comparisons checks that operators can believe what they are told about promise 1.
func (c *checker) comparisons() {
	for i := range c.Comparisons {
		v := &c.Comparisons[i]
		worst := IsComplete
		for j := range v.Rows {
			r := &v.Rows[j]
			if worst = worse(worst, r.Verdict); c.copierRow(v, r) {
				continue
			}
			c.alarms(v, r)
			c.silence(v, r)
			if v.Final {
				c.finalRow(v, r)
			}
		}
		if worse(worst, v.Verdict) != v.Verdict || v.Final && v.Verdict != worst {
			c.reportf(OneState, "comparison differs from its rows", "it is %s, the worst row is %s: %q", v.Verdict, worst, v.Doubts)
		}
	}
}

func worse(a, b Verdict) Verdict {
	order := []Verdict{IsComplete, IsWaiting, IsUnknown, IsMissing}
	return order[max(slices.Index(order, a), slices.Index(order, b), 0)]
}

// alarms checks that each event that a row names is lost.
func (c *checker) alarms(v *Comparison, r *Row) {
	for _, id := range r.Missing {
		if s := c.byID[groupID{r.Group, id}]; s != nil && (s.hidesAnother(v.End) || c.staysMissing(s, v.Begin)) {
			continue
		}
		if v.Final || !slices.Contains(slices.Concat(c.Lost, r.Lacks.Gone, r.Lacks.Copied), id) {
			c.falseAlarm(r, id, "reported as missing, but not lost")
		}
	}
	for _, id := range r.Orphans {
		if slices.Contains(c.orphanedTicks(v, r), id) {
			continue
		}
		s := c.byID[groupID{r.Group, id}]
		if s == nil || !c.lostByProducer(s, v.End) && (r.Late == 0 || !c.appliedAfter(s, s.write.Begin+r.Late)) {
			c.falseAlarm(r, id, "reported as lost by its producer")
		}
	}
}

func (c *checker) falseAlarm(r *Row, id, rule string) {
	if s := c.byID[groupID{r.Group, id}]; s != nil {
		c.blame(s, OneState, rule)
	} else {
		c.reportf(OneState, rule, "%s of %s in %s", id, r.Topic, r.Group)
	}
}

// silence checks that a row names each event that is lost, and is complete only if that is true.
func (c *checker) silence(v *Comparison, r *Row) {
	for _, s := range c.storiesOf(r) {
		switch {
		case c.lostByProducer(s, v.End):
			doubted := len(r.Doubts) > 0 || s.write.Begin < r.KeptFrom
			if v.Final && s.applied() && !slices.Contains(r.Orphans, s.ID) && !doubted {
				c.blame(s, OneState, "lost by its producer, but not reported")
			}
		case s.optional(), c.inSnapshot(s), len(s.erasures) > 0:
		case (slices.Contains(r.Lacks.Gone, s.ID) || v.Final && c.staysMissing(s, v.Begin)) && !v.names(r, s.ID):
			c.blame(s, OneState, "lost, but not reported as missing", r.Doubts)
		case r.Verdict == IsComplete && s.comparedBy(v) && !c.finishedBy(s, v.End):
			c.blame(s, OneState, "reported as complete, but not finished", "from ", seconds(v.Begin), " to ", seconds(v.End))
		}
	}
}

// names reports whether a row tells the operator about a lost event, as exactly as the broker allows.
func (v *Comparison) names(r *Row, id string) bool {
	return slices.Contains(r.Missing, id) || v.Opaque && r.Verdict != IsComplete && slices.Contains(r.Unsure, id)
}

// storiesOf returns the events of a row that were in an outbox.
func (c *checker) storiesOf(r *Row) []*story {
	return slices.DeleteFunc(slices.Clone(c.stories), func(s *story) bool {
		return s.group.Name != r.Group || s.write.Topic != r.Topic || s.SnapshotFor != ""
	})
}

// comparedBy reports whether the event was due and in the outbox during the whole comparison.
func (s *story) comparedBy(v *Comparison) bool {
	due := s.Due == 0 && max(s.write.End, s.write.Committed) < v.Begin || len(s.sent) > 0 && slices.Min(s.sent) < v.Begin
	return due && !s.outlived(v.KeepsEvents, v.End)
}

// finishedBy reports whether the event may have been applied, stale or discarded at some time.
func (c *checker) finishedBy(s *story, at Time) bool {
	applied := func(o *story) bool { return o.applied() && c.End.Effects[o.effects[0]].At < at }
	return applied(s) || s.is(Expired) || s.orderedBetween(0, at, Discard, Erase) ||
		c.keyHas(s, func(o *story) bool { return o.outdates(s) && applied(o) })
}

func (c *checker) inSnapshot(s *story) bool {
	return c.keyHas(s, func(o *story) bool { return o.contains(s) })
}

// tally has the number of events in each state. Older ones were written before their group began.
type tally struct{ applied, dead, waiting, dropped, older int }

// finalRow checks counts and verdict after the work has ended.
func (c *checker) finalRow(v *Comparison, r *Row) {
	stories := c.storiesOf(r)
	want := c.tally(v, stories)
	want.dropped += c.erasedTimers(r.Topic)
	forgets := len(stories) > 0 && stories[0].group.KeepsIDs > 0
	ofSaga := !slices.ContainsFunc(c.Groups, func(g Group) bool { return g.Name == r.Group })
	exact := !forgets && !ofSaga && v.KeepsEvents == 0
	if got := (tally{r.Applied, r.Dead, r.Waiting, r.Dropped, r.Unknown}); exact && got != want {
		c.reportf(OneState, "comparison has wrong counts", "%s in %s has %+v, want %+v: %q", r.Topic, r.Group, got, want, r.Doubts)
	}

	open := want.dead+want.waiting > 0
	orphaned := slices.ContainsFunc(stories, func(s *story) bool { return s.applied() && c.lostByProducer(s, v.End) }) ||
		r.Topic == c.Recurring.Topic && slices.ContainsFunc(c.Recurring.Ticks, func(t Tick) bool { return c.mayLose(t, v.End) })
	possible := map[Verdict]bool{
		IsComplete: true, // silence has checked it
		IsWaiting:  open,
		IsUnknown:  forgets || want.older > 0 || orphaned && (want == tally{} || r.KeptFrom != 0),
		IsMissing:  len(r.Missing)+len(r.Orphans) > 0, // alarms has checked them
	}
	if !possible[r.Verdict] {
		c.reportf(OneState, "healthy history is not reported as complete", "%s in %s is %q: %q", r.Topic, r.Group, r.Verdict, r.Doubts)
	}
}

func (c *checker) tally(v *Comparison, stories []*story) (n tally) {
	for _, s := range stories {
		switch {
		case c.lostByProducer(s, v.End):
		case s.applied() && s.group.KeepsIDs == 0:
			n.applied++
		case s.is(Dead):
			n.dead++
		case s.is(Waiting):
			n.waiting++
		case s.is(Dropped, Stale, Discarded), len(s.erasures) > 0, c.inSnapshot(s):
			n.dropped++
		case c.staysMissing(s, v.Begin):
		default:
			n.older++
		}
	}
	return n
}
