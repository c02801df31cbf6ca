package model

import (
	"slices"
	"testing"
)

func TestEachRuleOfIsolationsCanBeBroken(t *testing.T) {
	t.Parallel()
	durable := func(h *History) { // the general rule then allows some attempts
		h.Groups[0].DurableAttempts, h.Disturbances = true, []Disturbance{{At: 6, Connection: true}}
	}
	failsIn := func(process string) change {
		return func(h *History) {
			h.Tries = append(h.Tries, Try{Begin: 12, At: 13, Group: "g", Process: process, ID: "a", Result: Failed})
		}
	}
	for name, c := range map[string]struct {
		rule   string
		change change
	}{
		"the others go on":     {"", all()},
		"only at its end":      {"waits for a process without its database", func(h *History) { h.Tries[0].At = 71 }},
		"no return":            {"process has not returned with its database", func(h *History) { h.Tries[1].Process = "next" }},
		"an attempt":           {"attempt used by a process without its database", all(durable, failsIn("sick"), call("a", 2, Fine))},
		"an attempt of others": {"", all(durable, failsIn("well"), call("a", 2, Fine))},
		"a dead letter":        {"given up by a process without its database", all(durable, failsIn("sick"), order(Redrive))},
	} {
		h := good()
		h.Isolations = []Isolation{{Begin: 5, End: 70, Group: "g", Process: "sick", During: []string{"a"}, After: []string{"b"}}}
		h.Tries = []Try{
			{Begin: 30, At: 60, Group: "g", Process: "well", ID: "a", Result: Fine},
			{Begin: 80, At: 81, Group: "g", Process: "sick", ID: "b", Result: Fine},
		}
		c.change(h)
		found := Check(h)
		if c.rule == "" && found != nil || c.rule != "" && !slices.ContainsFunc(found, func(v Violation) bool { return v.Rule == c.rule }) {
			t.Errorf("%s: want %q, found %v", name, c.rule, found)
		}
	}
}
