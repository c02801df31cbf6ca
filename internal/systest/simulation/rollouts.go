package simulation

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/model"
)

// With the feature rollouts, the first processes run an older release, which cannot decode some events. From the
// first step upgrade on, each process that starts runs the newer release.

// needOneRelease has the features that no plan with rollouts or shared-ids has. They remove the audit or the dead
// letters that the model reads, or expect each event in the outbox.
var needOneRelease = []string{
	"consumer-restore", "producer-restore", "swap", "second-try", "erase", "inbox-retention", "dead-letter-topic", "backfill",
	"watchers", "verify", "lost-messages",
}

// drawMisreadings draws the plan again if it gets the feature rollouts or shared-ids.
func drawMisreadings(d dice, without []string) *Plan {
	var with []string
	for _, name := range []string{"rollouts", "shared-ids"} {
		if d.chance(10) && !slices.Contains(without, name) {
			with = append(with, name)
		}
	}
	if with == nil {
		return d.plan
	}
	d, _ = drawWithBroker(d.t, with, slices.Concat(without, needOneRelease))
	drawRollout(d)
	drawSharedIDs(d)
	return d.plan
}

func drawRollout(d dice) {
	p := d.plan
	if !p.has("rollouts") {
		return
	}
	for _, s := range p.steps {
		if s, ok := s.(writes); ok {
			for i := range s.List {
				x := &s.List[i]
				x.script.NeedsRollout = x.id == "" && x.script.failure().result != model.Unreadable && d.chance(30)
			}
		}
	}
	for range 3 {
		p.steps = slices.Insert(p.steps, len(p.steps)-d.below(len(p.steps)/2+1), step(upgrade{d.below(60)}))
	}
}

// upgrade replaces a process with one of the newer release.
type upgrade struct{ Member int }

func (s upgrade) run(w *world) {
	w.upgraded = true
	shutDown{Member: s.Member}.run(w)
}

// finishRollout replaces the remaining processes of the older release, one after the other.
func (w *world) finishRollout() {
	for i := range *w.members.Load() {
		if w.process(i).outdated {
			upgrade{i}.run(w)
			w.restart()
		}
	}
}

// topic returns a topic as the process reads it.
func (p *process) topic(name string) *event.Topic {
	t := p.world.withKeys(p.world.topics[name], true)
	if p.outdated {
		return t.WithCodec(outdatedCodec{process: p})
	}
	return t
}

// outdatedCodec is the codec of the older release.
type outdatedCodec struct {
	event.JSON

	process *process
}

func (c outdatedCodec) Unmarshal(data []byte, v any) error {
	if !bytes.Contains(data, []byte(`"NeedsRollout"`)) {
		return c.JSON.Unmarshal(data, v)
	}
	w, call := c.process.world, c.process.beginCall(c.process.world.ctx, bodyOf(data), whole)
	call.End, call.Result = w.now(), model.Unreadable
	w.note(func(h *model.History) { h.Calls = append(h.Calls, call) })
	return errors.New("only the newer release can read it")
}

// automaticRedrives returns the redrives that the audit has and no operator has ordered.
func (w *world) automaticRedrives(effects []model.Effect) (orders []model.Order) {
	audits, err := w.inbox.Audits(w.quiet, 0, all)
	w.must(err)
	audits = slices.DeleteFunc(audits, func(a inbox.Audit) bool { return a.Action != "redrive" || a.By == operatorName })
	for i := range audits {
		a := &audits[i]
		at := a.At.Sub(w.start)
		o := model.Order{Begin: at, End: at + time.Millisecond, Group: a.Group, ID: storyID(a.ID, a.Key), Action: model.Redrive, Automatic: true}
		o.DerivedID = derivedID(a.ID)
		for _, e := range effects {
			if w.virtual && e.Group == a.Group && e.At < at-time.Second { // an attempt has committed by then
				o.Applied = append(o.Applied, e.ID)
			}
		}
		orders = append(orders, o)
	}
	return orders
}
