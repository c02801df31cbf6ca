package model

import "testing"

func unreadLetter(id string) change { return func(h *History) { h.record(id, Dead).Contract = true } }

func TestARolloutRedrivesOnlyWhatTheOlderReleaseCouldNotRead(t *testing.T) {
	t.Parallel()
	const needless, left = "automatic redrive without a reason", "readable dead letter not redriven"
	newer := func(h *History) { h.Writes[0].Events[0].NeedsRollout = true }
	refused := call("a", 0, Unreadable)
	automatic := func(h *History) {
		order(Redrive)(h)
		h.Orders[len(h.Orders)-1].Automatic = true
	}
	blocked := all(holds, applies(), unreadLetter("a"), is("b", Waiting))
	checkCases(t, map[string]ruleCase{
		"healed":                 {all(newer, refused, automatic), ""},
		"twice for one failure":  {all(newer, refused, automatic, automatic), needless},
		"failure of the handler": {all(call("a", 1, Permanent), automatic), needless},
		"nobody can read it":     {all(refused, blocked, automatic), needless},
		"left behind":            {all(newer, refused, blocked), left},
		"overtaken":              {all(newer, refused, applies("b"), unreadLetter("a")), ""},
		"not overtaken":          {all(newer, refused, applies(), unreadLetter("a"), is("b", Dead), call("b", 1, Permanent)), left},
	})
}
