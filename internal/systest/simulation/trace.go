package simulation

import (
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/ops/trail"
	"github.com/seambus/seambus/internal/systest/model"
)

// trace notes what `seambus trace` says about the events of each key.
func (w *world) trace() {
	services := []fleet.Service{fleet.Of("", w.inbox, w.operator)}
	traced := map[string]bool{"": true}
	var facts []model.Trace
	for _, x := range w.facts().Writes {
		if traced[x.Key] {
			continue
		}
		traced[x.Key] = true
		r, err := trail.ByKey(w.quiet, services, x.Key, "")
		w.ok("trace", err)
		for _, e := range r.Events {
			for _, a := range e.Answers {
				facts = append(facts, model.Trace{Group: a.Group, ID: e.ID, State: string(a.State)})
			}
		}
	}
	w.note(func(h *model.History) { h.Traces = facts })
}
