package model

import "testing"

// effectsFrom moves all effects to some time and later.
func effectsFrom(at Time) change {
	return func(h *History) {
		for i := range h.End.Effects {
			h.End.Effects[i].At = at + Time(i)
		}
	}
}

func TestALateCopyMayBeOvertakenOnlyIfBothRestoresHaveLostItsPlace(t *testing.T) {
	t.Parallel()
	repair := func(l Lacks) change { return alsoReports(130, false, Row{Verdict: IsWaiting, Lacks: l}) }
	late, goneA := all(applies("b", "a"), effectsFrom(140), bothRestored), repair(Lacks{Gone: ids("a")})
	checkCases(t, map[string]ruleCase{
		"both":                 {all(late, goneA), ""},
		"copy on the broker":   {all(late, repair(Lacks{Copied: ids("a")})), ""},
		"the record is kept":   {all(late, repair(Lacks{})), "applied out of order"},
		"only the producer":    {all(late, goneA, onlyRestore(0)), "applied out of order"},
		"only the consumer":    {all(late, repair(Lacks{Copied: ids("a")}), onlyRestore(1)), "applied out of order"},
		"overtaken earlier":    {all(late, goneA, effectsFrom(100)), "applied out of order"},
		"versions tell anyway": {all(late, goneA, versions(1, 2)), "older version applied after a newer one"},
	})
}

func TestARepairMayLeaveALateCopyOnlyBehindAnOrphan(t *testing.T) {
	t.Parallel()
	losesB := func(h *History) { h.Restores = []Restore{{Backup: 15, At: 25, Producer: true}, {Backup: 110, At: 120}} }
	late, copied := all(applies("b", "a"), effectsFrom(140), losesB), Lacks{Copied: ids("a")}
	left := alsoReports(130, false, Row{Verdict: IsWaiting, Lacks: copied})
	checkCases(t, map[string]ruleCase{
		"behind an orphan": {all(late, left), ""},
		"no orphan":        {all(late, left, onlyRestore(1)), "applied out of order"},
		"repaired":         {all(late, alsoReports(130, false, Row{Verdict: IsMissing, Missing: ids("a"), Lacks: copied})), "applied out of order"},
	})
}

func TestALateCopyMayBeOvertakenIfARepairHasRefusedItsKey(t *testing.T) {
	t.Parallel()
	writesC := func(h *History) {
		h.write(30, Event{Name: "c", ID: "c"})
		h.write(40, Event{Name: "d", ID: "d"})
	}
	repair := func(refused int) change {
		return alsoReports(130, false, Row{Verdict: IsMissing, Missing: ids("b c"), Lacks: Lacks{Gone: ids("b c")}, Refused: refused})
	}
	orphanFirst := func(h *History) { h.End.Effects[0].At, h.Groups[0].DropsStale = 100, true }
	late := all(versions(5, 2), writesC, applies("a", "d", "c"), is("b", Dropped), effectsFrom(140), orphanFirst, bothRestored)
	checkCases(t, map[string]ruleCase{
		"refused":     {all(late, repair(2)), ""},
		"not refused": {all(late, repair(0)), "applied out of order"},
	})
}

func TestARepairMayPutOnlyTheEventsOfAnOutboxInFrontOfAnOrphan(t *testing.T) {
	t.Parallel()
	// The timer x is written before the backup. It is sent between the orphans a and b, and the repaired event c.
	history := func(sent Time) change {
		return func(h *History) {
			h.Writes = append([]Write{{Begin: 1, End: 2, Topic: "t", Key: "k", Events: []Event{{Name: "x", ID: "x", Due: 3}}}}, h.Writes...)
			h.write(40, Event{Name: "c", ID: "c"})
			h.Sends = []Send{{12, "a"}, {22, "b"}, {sent, "x"}, {42, "c"}}
			h.Restores, h.Lost = []Restore{{Backup: 5, At: 30, Producer: true}}, ids("c")
		}
	}
	noRepair := func(h *History) { h.Lost = nil }
	checkCases(t, map[string]ruleCase{
		"a timer":                    {all(history(35), applies("x", "c", "a", "b")), ""},
		"a timer that is sent twice": {all(history(25), applies("c", "x", "a", "b")), ""},
		"no repair":                  {all(history(35), applies("a", "x", "b", "c"), noRepair), "applied out of order"},
		"before the repair":          {all(history(35), applies("a", "x", "b", "c"), effectsFrom(36)), "applied out of order"},
		"behind the repaired one":    {all(history(45), applies("c", "a", "x", "b")), "applied out of order"},
		"the timer has its place":    {all(history(35), applies("a", "b", "c", "x")), "applied out of order"},
		"another orphan":             {all(history(35), applies("b", "a", "x", "c")), "applied out of order"},
	})
}
