package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Promise is one of the six promises.
type Promise int

// The promises have the numbers that docs/contributing/testing.md gives them.
const (
	OneState Promise = iota + 1
	InOrder
	WorkEnds
	NoHarm
	DecisionsStand
	Costs
)

// Violation is a broken promise. Rule is a constant text. Group and Key are empty if the violation
// is not about one group or key.
type Violation struct {
	Promise                  Promise
	Rule, Group, Key, Detail string
}

func (v Violation) String() string {
	return fmt.Sprintf("promise %d: %s: %s", v.Promise, v.Rule, v.Detail)
}

// Check returns all violations in h.
func Check(h *History) []Violation {
	c := newChecker(h)
	c.oneState()
	c.twins()
	c.automaticRedrives()
	c.secondTries()
	c.schedules()
	c.recurring()
	c.followUps()
	c.hooks()
	c.steps()
	c.watchers()
	c.comparisons()
	c.traces()
	c.ages()
	c.failures()
	c.inOrder()
	c.workEnds()
	c.shutdowns()
	c.isolations()
	c.brokerOutages()
	c.crashLoops()
	c.slowKeys()
	c.noHarm()
	c.decisionsStand()
	c.erasures()
	c.sagas()
	c.relayAttempts()
	c.costs()
	return c.found
}

// Finished reports whether h.End has no work left. Wait for that before you call [Check].
func Finished(h *History) bool {
	c := newChecker(h)
	c.workEnds()
	return len(c.found) == 0
}

type checker struct {
	*History

	sent    map[string][]Time // by the event's name
	spares  map[string]int    // how many of these were spares
	stories []*story          // in the order of the writes
	byID    map[groupID]*story
	byKey   map[groupKey][]*story
	found   []Violation
}

type (
	groupID  struct{ group, id string }
	groupKey struct{ group, topic, key string }
)

// story has all facts about one event in one group.
type story struct {
	Event

	group   *Group
	write   *Write
	place   int // in checker.stories
	sent    []Time
	effects []int // places in State.Effects
	calls   []Call
	tries   []Try
	orders  []Order
	records []Record
	exits   []Exit

	erasures   []Erasure
	past       int  // its first place in History.PastEvents, from 1; zero if no backfill has read it for the group
	lostOrders int  // undone by a restore
	reusedAt   Time // when another event was written with its id; the outbox had forgotten it, and sent both
}

// hidesAnother reports whether the group drops another event as a copy of this one, at some time before at.
func (s *story) hidesAnother(at Time) bool { return s.applied() && s.reusedAt != 0 && s.reusedAt < at }

func newChecker(h *History) *checker {
	c := &checker{History: h, sent: map[string][]Time{}, spares: map[string]int{}, byID: map[groupID]*story{}, byKey: map[groupKey][]*story{}}
	for _, s := range h.Sends {
		c.sent[s.Name] = append(c.sent[s.Name], s.At)
	}
	for _, name := range h.Spares {
		c.spares[name]++
	}
	for g := range h.Groups {
		for w := range h.Writes {
			for _, e := range h.Writes[w].Events {
				c.expect(&h.Groups[g], &h.Writes[w], e)
			}
		}
	}
	with := func(group, id string, add func(*story)) {
		if s := c.byID[groupID{group, id}]; s != nil {
			add(s)
		}
	}
	for i, e := range h.End.Effects {
		with(e.Group, e.ID, func(s *story) { s.effects = append(s.effects, i) })
	}
	for _, call := range h.Calls {
		with(call.Group, call.ID, func(s *story) { s.calls = append(s.calls, call) })
	}
	for _, try := range h.Tries {
		with(try.Group, try.ID, func(s *story) { s.tries = append(s.tries, try) })
	}
	for i, e := range h.PastEvents {
		with(e.Group, e.ID, func(s *story) { s.past = cmp.Or(s.past, i+1) })
	}
	for _, o := range h.Orders {
		if c.lostByConsumer(o.Begin) {
			with(o.Group, o.ID, func(s *story) { s.lostOrders++ })
		} else {
			with(o.Group, o.ID, func(s *story) { s.orders = append(s.orders, o) })
		}
	}
	for _, r := range h.End.Records {
		with(r.Group, r.ID, func(s *story) { s.records = append(s.records, r) })
	}
	for _, e := range h.Exits {
		with(e.Group, e.ID, func(s *story) { s.exits = append(s.exits, e) })
	}
	return c
}

// expect begins the story of an event, if the group is to get it.
func (c *checker) expect(g *Group, w *Write, e Event) {
	sent := c.sent[e.Name]
	if e.Due != 0 && sent == nil || e.SnapshotFor != "" && e.SnapshotFor != g.Name {
		return
	}
	if first := c.byID[groupID{g.Name, e.ID}]; first != nil { // for a group, the same id is a copy
		if len(first.sent) > 0 && len(sent) > 0 && sent[0] > first.sent[0] && first.reusedAt == 0 {
			first.reusedAt = w.Begin
		}
		first.sent = slices.Concat(first.sent, sent)
		return
	}
	s := &story{Event: e, group: g, write: w, place: len(c.stories), sent: sent, erasures: c.erasuresIn(g, e.ID)}
	c.stories, c.byID[groupID{g.Name, e.ID}] = append(c.stories, s), s
	if w.Key != "" {
		c.byKey[s.key()] = append(c.byKey[s.key()], s)
	}
}

func (c *checker) reportf(p Promise, rule, format string, args ...any) {
	c.found = append(c.found, Violation{Promise: p, Rule: rule, Detail: fmt.Sprintf(format, args...)})
}

// blame reports a violation about one event.
func (c *checker) blame(s *story, p Promise, rule string, details ...any) {
	detail := fmt.Sprintf("%s of %s/%s in %s", s.ID, s.write.Topic, s.write.Key, s.group.Name)
	if details != nil {
		detail += ", " + fmt.Sprint(details...)
	}
	c.found = append(c.found, Violation{p, rule, s.group.Name, s.write.Key, detail})
}

// keyHas reports whether another event of the same key and group fits.
func (c *checker) keyHas(s *story, fits func(*story) bool) bool {
	return slices.ContainsFunc(c.byKey[s.key()], func(o *story) bool { return o != s && fits(o) })
}

func (s *story) key() groupKey { return groupKey{s.group.Name, s.write.Topic, s.write.Key} }
func (s *story) applied() bool { return len(s.effects) > 0 }

// optional reports whether the event is older than its group.
func (s *story) optional() bool { return s.write.Begin < s.group.From && s.SnapshotFor == "" }

// outlived reports whether a record with this retention may have been deleted at some time. It
// counts from the write, because no record is older. So a slow machine causes no violation.
func (s *story) outlived(retention time.Duration, at Time) bool {
	return retention > 0 && at >= s.write.Begin+retention
}

func (s *story) is(of ...Status) bool {
	return slices.ContainsFunc(s.records, func(r Record) bool { return slices.Contains(of, r.Status) }) ||
		slices.ContainsFunc(s.exits, func(e Exit) bool { return slices.Contains(of, e.Status) })
}

func (s *story) ordered(of ...Action) int {
	return count(s.orders, func(o Order) bool { return slices.Contains(of, o.Action) })
}

// orderedBetween reports whether one of these orders may have taken effect between two times.
func (s *story) orderedBetween(from, to Time, of ...Action) bool {
	return slices.ContainsFunc(s.orders, func(o Order) bool { return o.End > from && o.Begin < to && slices.Contains(of, o.Action) })
}

func (s *story) results(of ...Result) int {
	return count(s.calls, func(c Call) bool { return slices.Contains(of, c.Result) })
}

func (s *story) discarded() bool { return s.ordered(Discard, Erase) > 0 || s.is(Expired) }

func count[T any](list []T, fits func(T) bool) (n int) {
	for _, v := range list {
		if fits(v) {
			n++
		}
	}
	return n
}
