package simulation

import (
	"cmp"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/verify"
)

// repair gives the groups what they lack. After a conflict it begins again, and some may then lack less.
func (w *world) repair(lacks map[string]model.Lacks) {
	var err error
	begin, earlier := w.now(), w.auditedRepairs()
	order := verify.Order{By: operatorName, Why: "simulation"}
	await.Until(func() bool {
		w.disturbf("a repair copies events that are on their way (out of order: %t)", order.OutOfOrder)
		fact := model.Comparison{Begin: w.now(), Repair: true}
		var r *verify.Report
		r, err = verify.Repair(w.ctx, w.compared(), verify.Options{}, order)
		if r != nil && lacks != nil {
			w.noteReport(fact, r, lacks)
		}
		lacks = nil
		if err != nil || order.OutOfOrder {
			return !w.conflict(err)
		}
		order.Why = w.reasonToRepeat(r)
		order.OutOfOrder = order.Why != ""
		return !order.OutOfOrder
	})
	w.ok("repair", err)
	for _, r := range w.auditedRepairs()[len(earlier):] { // at once, because a restore may remove the entries
		r.Begin = begin
		w.note(func(h *model.History) { h.Repaired = append(h.Repaired, r) })
	}
}

// The reasons for which the operator repeats a repair with --out-of-order, as the runbook says.
const (
	// An opaque broker may have events from before a group's first start, and may still deliver them.
	beforeTheGroup = "refused for an event from before the group"
	// The outbox does not store which of two concurrent events was sent first. The model still checks the order.
	concurrent = "refused for a concurrent event"
)

// auditedRepairs returns the events that repairs have given to groups, the oldest first.
func (w *world) auditedRepairs() (events []model.Repaired) {
	audits, err := w.inbox.Audits(w.quiet, 0, all)
	w.must(err)
	for i := range audits {
		if a := &audits[i]; a.Action == "repair" {
			events = append(events, model.Repaired{Group: a.Group, ID: a.ID, Forced: a.Why == beforeTheGroup})
		}
	}
	return events
}

// reasonToRepeat returns nothing if a repair has refused no key, or has refused one for another reason.
func (w *world) reasonToRepeat(r *verify.Report) (why string) {
	for i := range r.Groups {
		g := &r.Groups[i]
		for _, e := range g.RefusedEvents {
			first := slices.IndexFunc(g.RefusedEvents, func(o verify.Event) bool { return o.Key == e.Key })
			switch {
			case strings.Contains(e.Refusal, "before its first start"):
				why = beforeTheGroup
			case w.sentAfterHigherNumber(g.Topic, &g.RefusedEvents[first]):
				why = cmp.Or(why, concurrent)
			default:
				return ""
			}
		}
	}
	return why
}

// sentAfterHigherNumber reports whether the broker got an event of the key with a higher number before e.
// After a producer's restore the numbers do not show that the two were concurrent.
func (w *world) sentAfterHigherNumber(topic string, e *verify.Event) bool {
	h := w.facts()
	if slices.ContainsFunc(h.Restores, func(r model.Restore) bool { return r.Producer }) {
		return false
	}
	ids := make(map[string]string) // by name
	for _, x := range h.Writes {
		for _, written := range x.Events {
			ids[written.Name] = written.ID
		}
	}
	firstSend := func(id string) int {
		return slices.IndexFunc(h.Sends, func(s model.Send) bool { return ids[s.Name] == id })
	}
	rows, err := w.operator.Rows(w.quiet, outbox.Filter{Topic: topic, Key: e.Key, Limit: all})
	w.ok("read the outbox", err)
	own := slices.IndexFunc(rows, func(r outbox.Row) bool { return r.ID == e.ID })
	return own >= 0 && slices.ContainsFunc(rows[own+1:], func(r outbox.Row) bool {
		sent := firstSend(r.ID)
		return sent >= 0 && sent < firstSend(e.ID)
	})
}
