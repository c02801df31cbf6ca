package simulation

import (
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/seambus/seambus/cmd/internal/model"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/await"
)

const operatorName = "operator"

// decision redrives, discards or erases one dead letter of a member's group.
type decision struct {
	Action         model.Action
	Member, Letter int
}

func drawDecision(d dice, of ...model.Action) step {
	return decision{oneOf(d, of...), d.below(60), d.below(60)}
}

func (s decision) run(w *world) { s.carryOut(w) }

func (s decision) carryOut(w *world) (done bool) {
	p := w.process(s.Member)
	letters, err := w.inbox.Parked(w.quiet, inbox.Filter{Group: p.service.Name, State: inbox.StateDead})
	if w.conflict(err) || !w.ok("list letters", err) || len(letters) == 0 {
		return false
	}
	fact := model.Order{Group: p.service.Name, ID: letters[s.Letter%len(letters)].ID, Action: s.Action}
	effects, _ := w.effects() // if the operator sees fewer effects, the model allows more
	for _, e := range effects {
		if e.Group == fact.Group {
			fact.Applied = append(fact.Applied, e.ID)
		}
	}
	decide := p.inbox.Redrive
	if s.Action == model.Discard || s.Action == model.Erase {
		decide = p.inbox.Discard
	}
	fact.Begin = w.now()
	out, err := decide(w.ctx, inbox.Order{
		Filter: inbox.Filter{Group: fact.Group, ID: fact.ID}, By: operatorName, Why: "simulation",
		OutOfOrder: s.Action == model.RedriveOutOfOrder, Erase: s.Action == model.Erase,
	})
	if fact.End = w.now(); out.Done > 0 {
		w.note(func(h *model.History) { h.Orders = append(h.Orders, fact) })
	}
	return !errors.Is(err, inbox.ErrNotParked) && w.ok(string(s.Action), err)
}

// decideEagerly repeats the plan's decisions as soon as there are letters, like a script of an
// operator. So a decision often meets the process that has just written the letter.
func (w *world) decideEagerly(until <-chan struct{}) {
	var decisions []decision
	for _, s := range w.plan.steps {
		if d, ok := s.(decision); ok {
			decisions = append(decisions, d)
		}
	}
	for i, left := 0, 40; left > 0 && decisions != nil; i++ {
		select {
		case <-until:
			return
		case <-time.After(15 * time.Millisecond):
		}
		if decisions[i%len(decisions)].carryOut(w) {
			left--
		}
	}
}

// pause pauses or resumes the first topic, in one process or in its whole group.
type pause struct {
	Member             int
	Everywhere, Resume bool
}

func (s pause) run(w *world) {
	p, topic := w.process(s.Member), w.topics["orders"]
	here, everywhere := p.bus.Pause, p.inbox.Pause
	if s.Resume {
		here, everywhere = p.bus.Resume, p.inbox.Resume
	}
	if !s.Everywhere {
		w.ok("pause", here(topic, p.service.Name))
		return
	}
	_, err := everywhere(w.ctx, inbox.Pause{Group: p.service.Name, Topic: topic.Name(), By: operatorName, Why: "simulation"})
	w.ok("pause", err)
}

// backfill starts the new service with past events. Only the first such step has an effect.
type backfill struct {
	Snapshots bool
	Skip      int // percent of the past
}

func drawBackfill(d dice) step { return backfill{d.with("versions", 50), oneOf(d, 0, 50, 80)} }

func (s backfill) run(w *world) {
	svc, past := w.plan.newcomer, w.facts()
	if len(past.Groups) > len(w.plan.services) || !s.Snapshots && w.plan.has("outbox-retention") {
		return
	}
	var since time.Time
	if svc.From = 1; s.Snapshots {
		svc.From = w.now()
	} else if s.Skip > 0 && len(past.Writes) > 0 {
		svc.From = past.Writes[len(past.Writes)*s.Skip/100].Begin
		since = w.start.Add(svc.From - 5*time.Millisecond)
	}
	for _, topic := range w.plan.topics() {
		b := inbox.Backfill{Group: svc.Name, Topic: topic, History: w.operator.History(topic, since)}
		if s.Snapshots {
			b.History = w.snapshots(svc.Name, topic)
		}
		w.operators.Go(func() {
			ctx, cancel := context.WithTimeout(w.ctx, 10*time.Minute)
			defer cancel()
			_, err := w.inbox.Backfill(ctx, b)
			w.ok("backfill", err)
		})
		await.Until(func() bool {
			_, began, _ := w.inbox.BackfillStatus(w.quiet, svc.Name, topic)
			return began
		})
	}
	w.startService(svc)
}

// snapshots returns the current state of each key.
func (w *world) snapshots(group, topic string) inbox.History {
	var events []event.Event
	versions := w.versions(topic)
	for _, key := range slices.Sorted(maps.Keys(versions)) {
		id := topic + "-" + key + "-snapshot"
		e := w.plan.event(0, body{Name: id, ID: id, Topic: topic, Key: key, Version: versions[key]})
		events = append(events, e)
		fact := model.Write{Begin: w.now(), End: w.now(), Topic: topic, Key: key}
		fact.Events = []model.Event{{Name: id, ID: id, Type: e.EventType(), Version: versions[key], SnapshotFor: group}}
		w.note(func(h *model.History) { h.Writes = append(h.Writes, fact) })
	}
	return inbox.HistoryOf(w.topics[topic], "", func(context.Context, string) iter.Seq2[event.Event, error] {
		return func(yield func(event.Event, error) bool) {
			for _, e := range events {
				if !yield(e, nil) {
					return
				}
			}
		}
	})
}
