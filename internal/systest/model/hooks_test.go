package model

import (
	"slices"
	"testing"
)

func TestEachRuleOfDeadLetterHooksCanBeBroken(t *testing.T) {
	t.Parallel()
	a, b := Hook{Group: "g", ID: "a"}, Hook{Group: "g", ID: "b"}
	failing := Hook{Group: "g", ID: "b", MustFail: true}
	for name, c := range map[string]struct {
		rule            string
		effects, failed []Hook
	}{
		"once":             {"", []Hook{b}, nil},
		"failure is shown": {"", nil, []Hook{failing}},
		"never":            {"dead letter without its hook", nil, nil},
		"twice":            {"hook applied twice", []Hook{b, b}, nil},
		"handled event":    {"hook applied without a dead letter", []Hook{a, b}, nil},
		"no rollback":      {"failed hook not rolled back", []Hook{failing}, nil},
		"false failure":    {"dead letter shows a failure of a hook that took effect", []Hook{b}, []Hook{failing}},
		"needless failure": {"hook failed without a reason", nil, []Hook{b}},
	} {
		h := good()
		all(applies("a"), is("b", Dead))(h)
		h.Calls = []Call{{Begin: 45, End: 46, Group: "g", ID: "b", Result: Permanent}}
		h.Virtual = true
		before := Check(h)
		h.Hooks, h.End.Hooks, h.End.FailedHooks = true, c.effects, c.failed
		found := slices.DeleteFunc(Check(h), func(v Violation) bool { return slices.Contains(before, v) })
		if c.rule == "" && len(found) > 0 || c.rule != "" && (len(found) != 1 || found[0].Rule != c.rule) {
			t.Errorf("%s: want %q, found %v", name, c.rule, found)
		}
	}
}
