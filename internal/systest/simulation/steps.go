package simulation

import (
	"time"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

// step is something that producers, operators or faults do. Steps run one after the other, while
// the services work. A step is possible in each state: a number in it selects one of the members,
// letters or messages that exist by then.
type step interface{ run(w *world) }

// stepKinds has the share of plans that have each kind of step, and its weight in those plans.
var stepKinds = []struct {
	name            string
	percent, weight int
	draw            func(d dice) step
}{
	{"record", 100, 7, func(d dice) step { return drawWrites(d, drawRecord) }},
	{"schedule", 50, 3, func(d dice) step { return drawWrites(d, drawSchedule) }},
	{"cancel", 40, 1, func(d dice) step { return drawWrites(d, drawCancel) }},
	{"postpone", 40, 2, func(d dice) step { return drawWrites(d, drawPostpone) }},
	{"postpone-at-once", 20, 1, drawRivals},
	{"redrive", 70, 3, func(d dice) step {
		return drawDecision(d, model.Dead, model.Redrive, model.Redrive, model.RedriveOutOfOrder)
	}},
	{"discard", 50, 2, func(d dice) step { return drawDecision(d, model.Dead, model.Discard, model.Erase) }},
	{"stale-orders", 60, 2, func(d dice) step {
		return drawDecision(d, model.Stale, model.Apply, model.Apply, model.Discard, model.Erase)
	}},
	{"waiting-orders", 50, 2, func(d dice) step { return drawDecision(d, model.Waiting, model.TryNow, model.GiveUp) }},
	{"outages", 35, 1, drawOutage},
	{"pause", 25, 1, func(d dice) step { return pause{Member: d.below(60), Everywhere: d.chance(50), Resume: d.chance(40)} }},
	{"backfill", 35, 1, drawBackfill},
	{"late-copies", 50, 3, func(d dice) step { return lateCopy{Message: d.below(60), OfLetter: d.chance(60)} }},
	{"lost-leases", 40, 3, func(d dice) step { return loseLeases{Member: d.below(60)} }},
	{"crashes", 35, 1, func(d dice) step {
		return kill{d.below(60), oneOf(d, "", "", crash.Claimed, crash.Sent, crash.Marked, crash.Due, crash.Handled, crash.InboxCommitted)}
	}},
	{"shutdowns", 35, 1, func(d dice) step { return shutDown{Member: d.below(60), AtOnce: d.chance(30)} }},
}

func drawStep(d dice) step {
	var choices []func(dice) step
	for _, k := range stepKinds {
		for range k.weight {
			if d.plan.has(k.name) {
				choices = append(choices, k.draw)
			}
		}
	}
	if !d.chance(70) || choices == nil {
		return wait{d.milliseconds(1, 5, 20, 20, 50, 100, 200, 1200)}
	}
	return oneOf(d, choices...)(d)
}

type wait struct{ For time.Duration }

func (s wait) run(*world) { await.Work(s.For) }
