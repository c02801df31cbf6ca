package model

import (
	"slices"
	"testing"
	"time"
)

// ticking returns a history without violations. No process ran at the due time 2s.
func ticking() *History {
	const s = time.Second
	return &History{Virtual: true, End: State{Ticks: []Time{s, 3 * s}}, Recurring: Recurring{
		Topic: "ticks", First: -s, Last: 3 * s, Every: s, Start: s / 2, Started: s / 2,
		Ticks:   []Tick{{"a", s, s, s + 1}, {"c", 3 * s, 4 * s, 4*s + 1}},
		Uptimes: []Uptime{{s / 2, 3 * s / 2}, {4 * s, 9 * s}},
	}}
}

func TestEachRuleOfRecurringEventsCanBeBroken(t *testing.T) {
	t.Parallel()
	const s = time.Second
	tick := func(id string, due, recorded Time) change {
		return func(h *History) {
			h.Recurring.Ticks = append(h.Recurring.Ticks, Tick{id, due, recorded, 8 * s})
			if !slices.Contains(h.End.Ticks, due) {
				h.End.Ticks = append(h.End.Ticks, due)
			}
		}
	}
	restore := func(backup, at Time, producer bool) change {
		return func(h *History) { h.Restores = append(h.Restores, Restore{backup, at, producer}) }
	}
	effects := func(due ...Time) change { return func(h *History) { h.End.Ticks = due } }
	ranAlways := func(h *History) { h.Recurring.Uptimes[0].End = 4 * s }
	orphan := func(h *History) {
		h.Comparisons = []Comparison{{End: 9 * s, Verdict: IsMissing, Rows: []Row{{Topic: "ticks", Verdict: IsMissing, Orphans: []string{"c"}}}}}
	}
	for name, c := range map[string]struct {
		rule   string
		change change
	}{
		"no change":                    {"", all()},
		"a copy":                       {"", tick("a", s, s)},
		"between two due times":        {"recurring event for a time that is not due", tick("x", 3*s/2, 2*s)},
		"after the last due time":      {"recurring event for a time that is not due", tick("x", 4*s, 4*s)},
		"early":                        {"recurring event before its time", tick("b", 2*s, s)},
		"from the past":                {"recurring event from before the first start", tick("x", 0, s)},
		"another id":                   {"due time has two events", tick("x", s, s)},
		"recorded again":               {"due time has two events", tick("c", 3*s, 6*s)},
		"again after a restore":        {"", all(restore(2*s, 5*s, true), tick("c", 3*s, 6*s))},
		"again, but in the backup":     {"due time has two events", all(restore(2*s, 5*s, true), tick("a", s, 6*s))},
		"another id after a restore":   {"due time has two events", all(restore(2*s, 5*s, true), tick("x", 3*s, 6*s))},
		"two effects":                  {"due time has two effects", effects(s, 3*s, s)},
		"only an effect":               {"effect without a recurring event", effects(s, 2*s, 3*s)},
		"skipped":                      {"due time skipped while a process ran", ranAlways},
		"skipped on a slow machine":    {"", all(ranAlways, func(h *History) { h.Virtual = false })},
		"latest skipped":               {"latest due time has no event", func(h *History) { h.Recurring.Last = 4 * s }},
		"no effect":                    {"recurring event has no effect", effects(s)},
		"no effect after a restore":    {"recurring event has no effect", all(effects(s), restore(2*s, 5*s, false))},
		"lost by both restores":        {"", all(effects(s), restore(2*s, 5*s, true), restore(6*s, 7*s, false))},
		"an orphan":                    {"reported as lost by its producer", orphan},
		"an orphan after a restore":    {"", all(orphan, restore(2*s, 5*s, true))},
		"an orphan, but in the backup": {"reported as lost by its producer", all(orphan, restore(5*s, 6*s, true))},
	} {
		h := ticking()
		c.change(h)
		found := Check(h)
		if c.rule == "" && found != nil || c.rule != "" && (len(found) != 1 || found[0].Rule != c.rule) {
			t.Errorf("%s: want %q, found %v", name, c.rule, found)
		}
	}
}
