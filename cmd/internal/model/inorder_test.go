package model

import "testing"

func TestOnlyAStaleEventMayWaitBehindARepair(t *testing.T) {
	repaired := func(h *History) { h.Lost = []string{"c"} }
	third := func(h *History) { h.write(30, Event{Name: "c", ID: "c", Version: 3}) }
	for name, c := range map[string]struct {
		history change
		want    string
	}{
		"stale":     {all(repaired, versions(2, 1), is("b", Waiting)), ""},
		"not stale": {all(repaired, versions(1, 2), is("b", Waiting)), "held key went on"},
		"dead":      {all(repaired, versions(2, 1), is("b", Dead)), "held key went on"},
		"no repair": {all(versions(2, 1), is("b", Waiting)), "held key went on"},
	} {
		h, got := good(), ""
		all(holds, third, applies("a", "c"), c.history)(h)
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
