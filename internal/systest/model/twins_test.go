package model

import "testing"

func TestEachOfTwoUnreadableMessagesWithOneIDNeedsARecord(t *testing.T) {
	erased := func(h *History) { h.Orders = []Order{{Group: "g", ID: "twin", Action: Erase}} }
	joins := func(at Time) change { return func(h *History) { h.Groups[0].From, h.Groups[0].Joined = 1, at } }
	for name, c := range map[string]struct {
		history change
		want    int
	}{
		"two letters":          {all(is("twin", Discarded), is("twin#1", Dead)), 0},
		"one letter":           {is("twin", Dead), 1},
		"before the group":     {joins(40), 0},
		"none in a new group":  {joins(20), 1},
		"one in a new group":   {all(joins(20), is("twin", Dead)), 1},
		"three letters":        {all(is("twin", Dead), is("twin#1", Dead), is("twin#2", Dead)), 1},
		"erased and skipped":   {all(erased, is("twin", Discarded), is("twin", Skipped)), 0},
		"erased, not skipped":  {all(erased, is("twin", Discarded)), 1},
		"skipped for no cause": {all(is("twin", Discarded), is("twin", Skipped)), 1},
	} {
		h := good()
		h.Twins = []Twin{{"twin", 30}}
		if c.history(h); len(Check(h)) != c.want {
			t.Errorf("%s: got %v, want %d violations", name, Check(h), c.want)
		}
	}
}

func TestWorkHasNotEndedWhileARedrivenTwinWaits(t *testing.T) {
	h := good()
	h.Twins = []Twin{{"twin", 30}}
	if h.record("twin#1", Waiting); Finished(h) {
		t.Error("the work counts as finished")
	}
}
