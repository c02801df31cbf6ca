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

func TestCopyOfAnErasedEventMayWaitBehindABackfillButNotFollowIt(t *testing.T) {
	erased := func(h *History) { h.Erasures = []Erasure{{Begin: 50, End: 51, Key: "k", Erased: []string{"a"}}} }
	backfilled := func(h *History) { h.Groups[0].From = 1 }
	waits := all(applies("b"), is("a", Waiting))
	for name, c := range map[string]struct {
		history change
		want    string
	}{
		"waits":       {all(backfilled, erased, waits), ""},
		"follows":     {all(backfilled, erased, applies("b", "a")), "applied out of order"},
		"dead":        {all(backfilled, erased, applies("b"), is("a", Dead)), "held key went on"},
		"not erased":  {all(backfilled, waits), "held key went on"},
		"no backfill": {all(erased, waits), "held key went on"},
	} {
		h, got := good(), ""
		all(holds, c.history)(h)
		for _, v := range Check(h) {
			if v.Promise == InOrder {
				got += v.Rule
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAKeptEventMayLackItsStaleCopyOnlyIfTheReportSaysSo(t *testing.T) {
	dropped := all(versions(1, 2), applies("b"), is("a", Dropped))
	for name, c := range map[string]struct {
		history change
		partly  []string
		want    string
	}{
		"partly erased": {dropped, []string{"a"}, ""},
		"kept whole":    {dropped, nil, "stale event not kept"},
		"no record":     {applies("b"), []string{"a"}, "lost"},
	} {
		h, got := good(), ""
		c.history(h)
		h.Erasures = []Erasure{{Begin: 50, End: 51, Kept: []string{"a"}, Partly: c.partly}}
		for _, v := range Check(h) {
			got += v.Rule
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
