package model

import (
	"testing"
	"time"
)

func TestEachRuleOfRunNowCanBeBroken(t *testing.T) {
	t.Parallel()
	const s = time.Second
	order := func(id string, at Time) change {
		return func(h *History) { h.Recurring.Runs = append(h.Recurring.Runs, Run{id, at, at + 1}) }
	}
	sent := func(id string, due, recorded Time) change {
		return func(h *History) { h.Recurring.Ticks = append(h.Recurring.Ticks, Tick{id, due, recorded, recorded + 1}) }
	}
	effect := func(due Time) change { return func(h *History) { h.End.Ticks = append(h.End.Ticks, due) } }
	run := func(id string, at Time) change { return all(order(id, at), sent(id, at, at+s), effect(at)) }
	restored := func(h *History) { h.Restores = append(h.Restores, Restore{5 * s, 7 * s, true}) }
	for name, c := range map[string]struct {
		rule   string
		change change
	}{
		"one run":               {"", run("r", 6*s)},
		"at a due time":         {"", run("r", 3*s)},
		"repeated":              {"", all(run("r", 6*s), order("r", 9*s))},
		"again after a minute":  {"", all(run("r", 6*s), run("q", 70*s))},
		"again within a minute": {"repeated order to run a schedule gives another event", all(run("r", 6*s), run("q", 9*s))},
		"recorded twice":        {"requested event is recorded twice", all(run("r", 6*s), sent("r", 6*s, 9*s))},
		"another time":          {"requested event has another time", all(order("r", 6*s), sent("r", 9*s, 9*s), effect(9*s))},
		"two effects":           {"due time has two effects", all(run("r", 6*s), effect(6*s))},
		"no effect":             {"recurring event has no effect", all(order("r", 6*s), sent("r", 6*s, 7*s))},
		"no event":              {"order to run a schedule has no event", order("r", 6*s)},
		"lost in a restore":     {"", all(order("r", 6*s), restored)},
		"replaces a due time":   {"latest due time has no event", all(run("r", 4*s), func(h *History) { h.Recurring.Last = 4 * s })},
	} {
		h := ticking()
		c.change(h)
		found := Check(h)
		if c.rule == "" && found != nil || c.rule != "" && (len(found) != 1 || found[0].Rule != c.rule) {
			t.Errorf("%s: want %q, found %v", name, c.rule, found)
		}
	}
}
