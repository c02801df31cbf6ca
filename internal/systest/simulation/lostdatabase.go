package simulation

import (
	"fmt"
	"slices"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// With the feature lost-database, one process cannot reach its database, while the others can. It keeps its
// broker, unless that is the transport sql. The feature changes nothing on SQLite.

// isolatedKeys is so high that the process would get some of these keys on each broker.
const isolatedKeys = 16

// loseDatabase cuts a member of the first service off from its database, and records healthy events. The
// database returns when the group has handled them, or when the patience of await has ended. Then the group's
// other members stop, so that only this one can handle the next event.
type loseDatabase struct{ Member int }

func drawLostDatabase(d dice, offer func(name string, percent int)) {
	p, percent := d.plan, 8 // such a history takes a minute
	if p.has("swap") {      // a careless operator may leave a group without a process that reads its broker
		percent = 0
	}
	if offer("lost-database", percent); !p.has("lost-database") {
		return
	}
	p.services[0].Members = max(p.services[0].Members, 2)
	p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(loseDatabase{Member: d.below(p.services[0].Members)}))
}

func (s loseDatabase) run(w *world) {
	if w.virtual {
		return
	}
	w.disarm()
	w.restart()
	members := w.plan.services[0].Members
	p, healthy := w.process(s.Member), (s.Member+1)%members
	if !await.Until(func() bool { return p.ready() && w.process(healthy).ready() }) || p.dead.Load() {
		return // it has passed its crash point just before
	}
	fact := model.Isolation{Begin: w.now(), Group: p.service.Name, Process: p.name}
	defer func() { w.note(func(h *model.History) { h.Isolations = append(h.Isolations, fact) }) }()

	p.network.refuse(true)
	fact.During = w.recordForGroup(fact.Group, healthy, "during", isolatedKeys)
	fact.End = w.now()
	p.network.refuse(false)
	for i := range members {
		if i != s.Member {
			shutDown{Member: i}.run(w)
		}
	}
	fact.After = w.recordForGroup(fact.Group, s.Member, "after", 1)
}

// recordForGroup records an event for each of so many new keys, and waits until the group has handled them.
// It returns their ids.
func (w *world) recordForGroup(group string, member int, prefix string, keys int) (ids []string) {
	events, before := writes{Member: member}, len(w.facts().Writes)
	for k := range keys {
		events.List = append(events.List, write{topic: w.plan.topics()[0], key: fmt.Sprint(prefix, k), records: true, kind: k % 2, advance: 1})
	}
	events.run(w)
	for _, x := range w.facts().Writes[before:] {
		ids = append(ids, x.Events[0].ID)
	}
	await.Until(func() bool {
		h := w.facts()
		return !slices.ContainsFunc(ids, func(id string) bool { return h.FinishedBy(group, id) == nil })
	})
	return ids
}

// disarm ends the pauses, and removes the crashes and cuts that wait for their moment.
func (w *world) disarm() {
	w.stopCuts()
	for i, p := range *w.members.Load() {
		p.crashAt.Store(crash.Point(""))
		if w.plan.has("pause") {
			pause{Member: i, Resume: true}.run(w)
			pause{Member: i, Resume: true, Everywhere: true}.run(w)
		}
	}
}
