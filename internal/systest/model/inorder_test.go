package model

import (
	"strings"
	"testing"
)

// gives adds a repair of one event.
func gives(group, id string, begin Time) change {
	return func(h *History) { h.Repaired = append(h.Repaired, Repaired{Begin: begin, Group: group, ID: id}) }
}

func TestNoEventMayWaitBehindARepair(t *testing.T) {
	repaired := func(h *History) { h.Lost = []string{"c"} }
	third := func(h *History) { h.write(30, Event{Name: "c", ID: "c", Version: 3}) }
	for name, c := range map[string]struct {
		history change
		want    string
	}{
		"stale":                 {all(repaired, versions(2, 1), is("b", Waiting)), "held key went on"},
		"not stale":             {all(repaired, versions(1, 2), is("b", Waiting)), "held key went on"},
		"dead":                  {all(repaired, versions(2, 1), is("b", Dead)), "held key went on"},
		"tried":                 {all(repaired, versions(2, 1), is("b", Waiting), call("b", 1, Failed)), "held key went on"},
		"stale only later":      {all(repaired, versions(2, 1), applies("c", "a"), is("b", Waiting)), "older version applied after a newer one, held key went on"},
		"repair of another key": {all(func(h *History) { h.Lost = []string{"x"} }, versions(2, 1), is("b", Waiting)), "held key went on"},
		"no repair":             {all(versions(2, 1), is("b", Waiting)), "held key went on"},
	} {
		h, got := good(), []string{}
		all(holds, third, applies("a", "c"), c.history)(h)
		for _, v := range Check(h) {
			if v.Promise == InOrder {
				got = append(got, v.Rule)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestNoVersionPassesADeadLetter(t *testing.T) {
	t.Parallel()
	const passed = "held key went on"
	checkCases(t, map[string]ruleCase{
		"no versions":    {all(holds, deadA), passed},
		"higher version": {all(holds, versions(1, 2), deadA), passed},
		"equal version":  {all(holds, versions(2, 2), deadA), passed},
		"on_dead: pass":  {all(versions(1, 2), deadA), ""},
	})
}

func TestAnEventMayWaitBehindLaterOnesOnlyIfASnapshotHasAppliedIt(t *testing.T) {
	t.Parallel()
	snapshot := func(version uint64) change {
		return func(h *History) { h.write(5, Event{Name: "s", ID: "s", Version: version, SnapshotFor: "g"}) }
	}
	third := func(h *History) { h.write(30, Event{Name: "c", ID: "c", Version: 4}) }
	held := all(holds, versions(2, 3), third, applies("s", "b"), is("c", Dead))
	checkCases(t, map[string]ruleCase{
		"in the snapshot":    {all(held, snapshot(2), is("a", Waiting)), ""},
		"after the snapshot": {all(held, snapshot(1), is("a", Waiting)), "held key went on"},
		"dead":               {all(held, snapshot(2), is("a", Dead)), "held key went on"},
	})
}

func TestARepairOutOfOrderMayOvertakeOnlyEventsFromBeforeTheGroup(t *testing.T) {
	t.Parallel()
	const overtaken = "applied out of order"
	forces := func(group, id string) change {
		return func(h *History) { h.Repaired = append(h.Repaired, Repaired{Group: group, ID: id, Forced: true}) }
	}
	swapped := applies("b", "a")
	older := all(swapped, func(h *History) { h.Groups[0].From = 15 })
	checkCases(t, map[string]ruleCase{
		"older than the group":    {all(older, forces("g", "b")), ""},
		"not older":               {all(swapped, forces("g", "b")), overtaken},
		"plain repair":            {all(older, gives("g", "b", 60)), overtaken},
		"repair of another event": {all(older, forces("g", "x")), overtaken},
		"repair of another group": {all(older, forces("x", "b")), overtaken},
		"repair of both events":   {all(older, forces("g", "a"), forces("g", "b")), overtaken},
	})
}

func TestABackfillDecidesTheOrderOnlyOfConcurrentEvents(t *testing.T) {
	t.Parallel()
	const overtaken = "applied out of order"
	// a is scheduled, and the transaction of b lasts from 20 to 21.
	sends := func(due, a, b Time) change {
		return func(h *History) { h.Writes[0].Events[0].Due, h.Sends = due, []Send{{a, "a"}, {b, "b"}} }
	}
	reads := func(group string, ids ...string) change {
		return func(h *History) {
			for _, id := range ids {
				h.PastEvents = append(h.PastEvents, PastEvent{Group: group, ID: id})
			}
		}
	}
	scheduledLater := func(h *History) { // b is scheduled before the producer of a has the answer to its COMMIT
		h.Writes[0].Committed, h.Writes[1].Events[0].Due, h.Sends = 25, 15, []Send{{30, "a"}, {50, "b"}}
	}
	checkCases(t, map[string]ruleCase{
		"recorded first":            {all(scheduledLater, reads("g", "b"), applies("a", "b")), ""},
		"recorded first, read last": {all(scheduledLater, reads("g", "b", "a"), applies("b", "a")), overtaken},
		"the relay commits late":    {all(sends(15, 50, 30), reads("g", "a", "b"), applies("a", "b")), ""},
		"the producer commits late": {all(sends(15, 30, 50), reads("g", "b", "a"), applies("b", "a")), ""},
		"past before live":          {all(sends(15, 30, 50), reads("g", "b"), applies("b", "a")), ""},
		"live before past":          {all(sends(15, 30, 50), reads("g", "b"), applies("a", "b")), overtaken},
		"against the backfill":      {all(sends(15, 30, 50), reads("g", "b", "a"), applies("a", "b")), overtaken},
		"another group's backfill":  {all(sends(15, 30, 50), reads("x", "b", "a"), applies("b", "a")), overtaken},
		"sent before the write":     {all(sends(15, 19, 50), reads("g", "b", "a"), applies("b", "a")), overtaken},
		"due after the write":       {all(sends(25, 50, 30), reads("g", "a", "b"), applies("a", "b")), overtaken},
		"neither is scheduled":      {all(sends(0, 30, 50), reads("g", "b", "a"), applies("b", "a")), overtaken},
	})
}
