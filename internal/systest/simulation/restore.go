package simulation

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// drawRestores inserts restores into the steps of a plan. Producers and consumers share a database, so a
// restore sets back the tables of one side. It leaves the log alone, like any other broker.
func drawRestores(d dice, offer func(name string, percent int)) {
	p := d.plan
	if !p.certain() || p.has("swap") || p.has("sagas") { // during a change the relay may wait
		return
	}
	offer("consumer-restore", 70)
	offer("producer-restore", 50)
	insert := func(applies bool, s step) {
		// The later half, because all groups must have begun.
		if at := len(p.steps) - d.below(len(p.steps)/2+1); applies {
			p.steps = slices.Insert(p.steps, at, s)
		}
	}
	insert(p.has("consumer-restore"), consumerRestore{drawBetween(d)})
	// The model does not follow scheduled events that a restore removes or brings back.
	between := drawBetween(d, "schedule", "cancel", "postpone", "postpone-at-once")
	insert(p.has("producer-restore"), producerRestore{between, drawWrites(d, drawRecord)})
}

// drawBetween draws the steps between a backup and its restore.
func drawBetween(d dice, without ...string) (steps []step) {
	smaller := *d.plan
	smaller.features = slices.DeleteFunc(slices.Clone(smaller.features), func(f string) bool { return slices.Contains(without, f) })
	d.plan = &smaller
	for range oneOf(d, 2, 6, 12) {
		steps = append(steps, drawStep(d))
	}
	return slices.Insert(steps, 0, step(drawWrites(d, drawRecord)))
}

// consumerRestore sets back the inbox and the effects. The operator repairs before the services start.
type consumerRestore struct{ Between []step }

func (s consumerRestore) run(w *world) {
	w.restore(false, s.Between, func(setBack func()) {
		before := w.recorded()
		setBack()
		w.repair(w.lacking(before))
	})
}

// producerRestore sets back the outbox. The producer then uses its versions again, and the operator applies
// the events that are stale.
type producerRestore struct {
	Between []step
	After   writes
}

func (s producerRestore) run(w *world) {
	topic := s.After.List[0].topic
	old := w.versions(topic)
	if !w.restore(true, s.Between, func(setBack func()) { setBack() }) {
		return
	}
	lost := w.versions(topic)
	s.After.List = slices.Clone(s.After.List)
	for i := range s.After.List {
		x := &s.After.List[i]
		x.advance = int(old[x.key]) + 1 - int(lost[x.key])
	}
	s.After.run(w)
	w.awaitRelays()
	await.Work(300 * time.Millisecond)
	members, stale := *w.members.Load(), w.list("", model.Stale)
	for i := range stale {
		member := slices.IndexFunc(members, func(p *process) bool { return p.service.Name == stale[i].Group })
		members[member].order(model.Apply, model.Stale, &stale[i])
	}
}

// restore takes a backup while the services work, runs the steps, and calls stopped while no service
// runs. It does nothing and returns false if a group has yet to begin.
func (w *world) restore(producer bool, between []step, stopped func(setBack func())) bool {
	if !w.repairable() {
		return false
	}
	w.comparing.Wait()
	fact := model.Restore{Producer: producer}
	var saved backup
	w.alone(func() {
		fact.Backup = w.now()
		saved = w.backUp(func(table string) bool {
			return strings.HasPrefix(table, "seambus_outbox") == producer && !strings.HasPrefix(table, "seambus_log")
		})
	})
	for _, s := range between {
		s.run(w)
		w.restart()
	}
	w.alone(func() {
		w.stopServices()
		stopped(func() {
			saved.restore(w)
			fact.At = w.now()
			w.note(func(h *model.History) { h.Restores = append(h.Restores, fact) })
			w.disturbf("the backup is restored")
		})
		w.restart()
	})
	return true
}

// alone calls fn while the eager operator gives no order. A mutex would stop virtual time.
func (w *world) alone(fn func()) {
	w.desk <- struct{}{}
	defer func() { <-w.desk }()
	fn()
}

// stopServices stops all processes at a time when the outbox has published all that is due.
func (w *world) stopServices() {
	published := await.Until(func() bool {
		w.awaitRelays()
		for i := range *w.members.Load() {
			shutDown{Member: i}.run(w)
		}
		w.running.Wait()
		return w.count(`seambus_outbox WHERE state < 3`) == 0
	})
	if !published { // the model would take the remaining rows for lost events, and blame verify
		w.must(errors.New("the relays have not published all rows within two minutes"))
	}
}

// recorded returns the events of which a group has a record.
func (w *world) recorded() map[model.Place]bool {
	var s model.State
	w.must(w.observeInbox(&s))
	places := map[model.Place]bool{}
	for _, r := range s.Records {
		places[model.Place{Group: r.Group, ID: r.ID}] = true
	}
	return places
}

// lacking returns by group the ids that had a record before, and have none now.
func (w *world) lacking(before map[model.Place]bool) map[string]model.Lacks {
	has, copied := w.recorded(), map[model.Place]bool{}
	for _, g := range w.facts().Groups {
		for topic := range w.topics {
			w.must(w.broker.Peek(w.ctx, topic, g.Name, func(msg *message.Message) { copied[model.Place{Group: g.Name, ID: msg.UUID}] = true }))
		}
	}
	lacks := map[string]model.Lacks{}
	for p := range before {
		l := lacks[p.Group]
		switch {
		case has[p]:
		case copied[p]:
			l.Copied = append(l.Copied, p.ID)
		default:
			l.Gone = append(l.Gone, p.ID)
		}
		lacks[p.Group] = l
	}
	return lacks
}
