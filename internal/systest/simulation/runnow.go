package simulation

import (
	"fmt"
	"slices"
	"sync"

	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/schedules"
	"github.com/seambus/seambus/internal/systest/model"
)

// drawRunNow lets operators run the schedule of the feature schedules.
func drawRunNow(d dice, offer func(name string, percent int)) {
	p := d.plan
	if !p.has("schedules") {
		return
	}
	if offer("run-now", 70); !p.has("run-now") {
		return
	}
	for i := range oneOf(d, 1, 2, 3) {
		p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(runNow{Reason: i, Operators: oneOf(d, 1, 2)}))
	}
}

// runNow is an order that several operators give at once. Each repeats it, as after a lost answer.
type runNow struct{ Reason, Operators int }

func (s runNow) run(w *world) {
	all, err := schedules.All(w.quiet, []fleet.Service{fleet.Of("", nil, w.operator)})
	if !w.ok("list the schedules", err) {
		return
	}
	var wg sync.WaitGroup
	for i := range s.Operators {
		wg.Go(func() {
			for range 2 {
				fact := model.Run{Begin: w.now()}
				id, _, err := all[0].Run(w.quiet, schedules.Order{By: fmt.Sprint(operatorName, i), Why: fmt.Sprint("reason ", s.Reason)})
				if fact.ID, fact.End = id, w.now(); w.ok("run the schedule", err) {
					w.note(func(h *model.History) { h.Recurring.Runs = append(h.Recurring.Runs, fact) })
				}
			}
		})
	}
	wg.Wait()
}
