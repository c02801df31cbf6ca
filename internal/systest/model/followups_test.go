package model

import "testing"

func TestEachRuleOfFollowUpEventsCanBeBroken(t *testing.T) {
	t.Parallel()
	arrive := func(causes ...string) change {
		return func(h *History) {
			for _, id := range causes {
				h.End.FollowUps = append(h.End.FollowUps, FollowUp{Group: "g", Cause: id, Name: id})
			}
		}
	}
	// The handler has had b, but the group has not applied it in the end.
	discarded := all(applies("a"), is("b", Discarded), func(h *History) {
		h.Calls = []Call{{Begin: 30, End: 31, Group: "g", ID: "b", Result: Fine}, {Begin: 45, End: 46, Group: "g", ID: "b", Result: Permanent}}
		h.Orders = []Order{{Begin: 50, End: 51, Group: "g", ID: "b", Action: Discard}}
	})
	restored := func(h *History) { h.Restores = []Restore{{Backup: 25, At: 40}} }
	for name, c := range map[string]struct {
		rule   string
		change change
	}{
		"all arrive":            {"", arrive("a", "a", "b", "b")},
		"one of two":            {"one of equal follow-up events lost", arrive("a", "a", "b")},
		"none":                  {"follow-up events lost", arrive("a", "a")},
		"again":                 {"follow-up event applied twice", arrive("a", "a", "b", "b", "b")},
		"again after a restore": {"follow-up event applied twice", all(restored, arrive("a", "a", "b", "b", "b", "b"))},
		"of an unknown event":   {"follow-up event without a committed call", arrive("a", "a", "b", "b", "x")},
		"of a rolled back call": {"follow-up event without a committed call", all(discarded, arrive("a", "a", "b", "b"))},
		"of an undone call":     {"", all(discarded, restored, arrive("a", "a", "b"))},
	} {
		h := good()
		h.FollowUps = 2
		c.change(h)
		found := Check(h)
		if c.rule == "" && found != nil || c.rule != "" && (len(found) != 1 || found[0].Rule != c.rule) {
			t.Errorf("%s: want %q, found %v", name, c.rule, found)
		}
	}
}
