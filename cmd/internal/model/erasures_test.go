package model

import (
	"strings"
	"testing"
)

func TestRulesAboutErasures(t *testing.T) {
	erases := func(unhandled bool, kept ...string) change {
		return func(h *History) {
			h.Erasures = []Erasure{{Begin: 50, End: 51, Key: "k", Unhandled: unhandled, Erased: []string{"a"}, Kept: kept, Groups: []string{"g"}}}
		}
	}
	stores := func(id string) change { return func(h *History) { h.End.Stored = []string{id} } }
	dropped := all(applies("b"), is("a", Dropped))
	for want, history := range map[string]change{
		"":                                      all(dropped, erases(true)),
		"dropped without a reason":              all(dropped, erases(false)),
		"erasure kept events against the order": all(dropped, erases(true, "b")),
		"erasure missed an event":               all(dropped, erases(true), stores("b")),
		"erased content is in the outbox":       all(dropped, erases(true), stores("a")),
		"erased event came back":                erases(true),
		"erased without a record":               all(applies("b"), erases(true)),
	} {
		h := good()
		history(h)
		var got []string
		for _, v := range Check(h) {
			got = append(got, v.Rule)
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
