package model

import (
	"math"
	"slices"
)

// This file has the rules for watchers. An event is due to a process if the broker first accepted it after
// the process had become ready. A process may also get earlier events, and copies, in any order.

// Watching has the facts about watchers. Each of them watches all topics.
type Watching struct {
	Watchers []Watcher
	// Sights are the calls of watchers, and Misses those of OnMissed, each in the order of time.
	Sights []Sight
	Misses []Miss
	// Copies has the attempts to copy an event, in the order of time. If it is empty, an event counts as
	// copied when the broker accepts it.
	Copies []Copy
	// KeyMissing is when producers began to use a key that consumers did not have yet, or zero.
	KeyMissing Time
}

// Watcher is a process that has become ready. Copier is the group that copies events for its Service.
type Watcher struct {
	Ready                    Time
	Process, Service, Copier string
}

// Sight is a call of a watcher with an event.
type Sight struct {
	At                       Time
	Process, Topic, Name, ID string
	Panics                   bool
}

// Miss is a call that tells a process that it may have missed events.
type Miss struct {
	At             Time
	Process, Topic string
}

// Copy says that a group has read an event. The copy is committed later.
type Copy struct {
	At         Time
	Copier, ID string
}

// watched returns the story of each event without the facts of any group.
func (c *checker) watched() *checker {
	return newChecker(&History{Groups: []Group{{Name: "watchers"}}, Writes: c.Writes, Sends: c.Sends})
}

func (w Watcher) expects(s *story) bool { return len(s.sent) > 0 && slices.Min(s.sent) > w.Ready }

// firstSights returns when a process first got each id.
func (c *checker) firstSights(w Watcher) map[string]Time {
	first := map[string]Time{}
	for _, s := range slices.Backward(c.Watching.Sights) {
		if s.Process == w.Process {
			first[s.ID] = s.At
		}
	}
	return first
}

// watchersEnd checks that each process that still runs has all its events, or was told.
func (c *checker) watchersEnd() {
	if c.End.Running == nil {
		return
	}
	events := c.watched()
	for _, w := range c.Watching.Watchers {
		first := c.firstSights(w)
		for _, s := range events.stories {
			if slices.Contains(c.End.Running, w.Process) && w.expects(s) && first[s.ID] == 0 && !c.told(w, s, math.MaxInt64) {
				c.blameWatcher(w, s, OneState, "watcher lacks an event and was not told", "")
			}
		}
	}
}

// told reports whether a process has learned by some time that it may lack s. An earlier call than the copy
// does not count: the process would fill its cache again, and keep the old value. An erased event may
// never be copied.
func (c *checker) told(w Watcher, s *story, by Time) bool {
	from := Time(math.MaxInt64)
	if i := slices.IndexFunc(c.Watching.Copies, func(o Copy) bool { return o.Copier == w.Copier && o.ID == s.ID }); i >= 0 {
		from = c.Watching.Copies[i].At
	} else if len(c.Watching.Copies) == 0 && len(s.sent) > 0 {
		from = slices.Min(s.sent)
	}
	for i := range c.Erasures {
		if e := &c.Erasures[i]; slices.Contains(e.Erased, s.ID) || slices.Contains(e.Partly, Place{w.Copier, s.ID}) {
			from = min(from, e.Begin)
		}
	}
	return slices.ContainsFunc(c.Watching.Misses, func(m Miss) bool {
		return m.Process == w.Process && m.Topic == s.write.Topic && from < m.At && m.At < by
	})
}

func (c *checker) watchers() {
	for _, s := range c.Watching.Sights {
		wrote := func(w Write) bool {
			return w.Topic == s.Topic && slices.ContainsFunc(w.Events, func(e Event) bool { return e.Name == s.Name && e.SnapshotFor == "" })
		}
		if !slices.ContainsFunc(c.Writes, wrote) || !slices.ContainsFunc(c.sent[s.Name], func(at Time) bool { return at < s.At }) {
			c.reportf(OneState, "watcher got an event that was not published", "%s of %s in %s", s.Name, s.Topic, s.Process)
		}
	}
	events := c.watched()
	for i, m := range c.Watching.Misses {
		if !c.mayMiss(events, m.Topic, m.At) && !c.followsPanic(i) {
			c.reportf(NoHarm, "watcher told without a cause", "%s of %s at %s", m.Process, m.Topic, seconds(m.At))
		}
	}
	for _, w := range c.Watching.Watchers {
		c.watchedInOrder(events, w)
	}
}

// followsPanic reports whether a watcher has panicked between a miss and the previous one of its process and
// topic.
func (c *checker) followsPanic(miss int) bool {
	m, previous := c.Watching.Misses[miss], Time(0)
	for _, o := range c.Watching.Misses[:miss] {
		if o.Process == m.Process && o.Topic == m.Topic {
			previous = o.At
		}
	}
	return slices.ContainsFunc(c.Watching.Sights, func(s Sight) bool {
		return s.Panics && s.Process == m.Process && s.Topic == m.Topic && previous < s.At && s.At < m.At
	})
}

// mayMiss reports whether a process may have missed an event of a topic by some time. A crash, a lost lease
// or a failed statement is not a cause. Neither is a restore, because all processes stop for it.
func (c *checker) mayMiss(events *checker, topic string, by Time) bool {
	undecodable := func(call Call) bool {
		s := events.byID[groupID{"watchers", call.ID}]
		return call.Result == Unreadable && s != nil && s.write.Topic == topic && len(s.sent) > 0 && slices.Min(s.sent) < by
	}
	return c.Watching.KeyMissing != 0 && c.Watching.KeyMissing < by ||
		slices.ContainsFunc(c.Calls, undecodable) ||
		slices.ContainsFunc(c.Twins, func(t Twin) bool { return t.At < by }) ||
		slices.ContainsFunc(c.Erasures, func(e Erasure) bool { return e.Begin < by && len(e.Erased)+len(e.Partly) > 0 })
}

// watchedInOrder checks promise 2 for the first sights, also in a process that has ended.
func (c *checker) watchedInOrder(events *checker, w Watcher) {
	first := c.firstSights(w)
	for _, s := range events.stories {
		at := first[s.ID]
		// If a process ends, it may not be told any more. If it was told, a late copy may come first.
		excused := at == 0 && (slices.Contains(c.End.Running, w.Process) || c.mayMiss(events, s.write.Topic, math.MaxInt64)) || at != 0 && c.told(w, s, at)
		if excused || !w.expects(s) {
			continue
		}
		for _, o := range events.byKey[s.key()] {
			overtakes := first[o.ID] != 0 && (at == 0 || first[o.ID] < at) && w.expects(o) && s.before(o)
			if overtakes && !c.repairedByNumber(s, o, w.Copier, first[o.ID]) {
				c.blameWatcher(w, s, InOrder, "watched out of order", ", overtaken by "+o.ID)
				break
			}
		}
	}
}

func (c *checker) blameWatcher(w Watcher, s *story, p Promise, rule, more string) {
	c.found = append(c.found, Violation{p, rule, w.Copier, s.write.Key, s.ID + " of " + s.write.Topic + "/" + s.write.Key + " in " + w.Process + more})
}

// copierRow checks what `seambus verify` says about a group that copies events, and reports whether r is
// about one. Such a group has no effects, so its events are those of its service.
func (c *checker) copierRow(v *Comparison, r *Row) bool {
	i := slices.IndexFunc(c.Watching.Watchers, func(w Watcher) bool { return w.Copier == r.Group })
	if i < 0 {
		return false
	}
	service := c.Watching.Watchers[i].Service
	for _, id := range r.Missing {
		s := c.byID[groupID{service, id}]
		lost := !v.Final && slices.Contains(slices.Concat(c.Lost, r.Lacks.all()), id)
		if !lost && (s == nil || s.reusedAt == 0) {
			c.falseAlarm(r, id, "reported as missing, but not lost")
		}
	}
	for _, id := range r.Orphans {
		if s := c.byID[groupID{service, id}]; s == nil || !c.lostByProducer(s, v.End) && r.Late == 0 {
			c.falseAlarm(r, id, "reported as lost by its producer")
		}
	}
	possible := map[Verdict]bool{
		IsComplete: true,
		IsWaiting:  slices.ContainsFunc(c.End.Records, func(o Record) bool { return o.Group == r.Group && o.Status == Dead }),
		IsUnknown: slices.ContainsFunc(c.Groups, func(g Group) bool { return g.Name == service && g.KeepsIDs > 0 }) ||
			slices.ContainsFunc(c.Restores, func(o Restore) bool { return o.Producer }),
		IsMissing: len(r.Missing)+len(r.Orphans) > 0,
	}
	if v.Final && !possible[r.Verdict] {
		c.reportf(OneState, "healthy history is not reported as complete", "%s in %s is %q: %q", r.Topic, r.Group, r.Verdict, r.Doubts)
	}
	return true
}
