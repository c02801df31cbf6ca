package model

import "testing"

// bothRestored lets the producer lose a, and then sets back the consumer, which keeps the effects of applies.
func bothRestored(h *History) {
	h.Restores = []Restore{{Backup: 5, At: 15, Producer: true}, {Backup: 110, At: 120}}
}

func onlyRestore(i int) change { return func(h *History) { h.Restores = h.Restores[i : i+1] } }

func alsoReports(at Time, final bool, r Row) change {
	r.Group, r.Topic = "g", "t"
	return func(h *History) {
		h.Comparisons = append(h.Comparisons, Comparison{Begin: at, End: at + 1, Verdict: r.Verdict, Final: final, Rows: []Row{r}})
	}
}

func TestAnEventMayVanishOnlyIfRestoresRemoveItsRowAndItsRecord(t *testing.T) {
	t.Parallel()
	gone := func(l Lacks) change { return alsoReports(130, false, Row{Verdict: IsWaiting, Lacks: l}) }
	lacksA, goneA := all(applies("b"), bothRestored), gone(Lacks{Gone: ids("a")})
	checkCases(t, map[string]ruleCase{
		"both":               {all(lacksA, goneA), ""},
		"never had a record": {all(lacksA, gone(Lacks{})), "lost"},
		"broker has a copy":  {all(lacksA, gone(Lacks{Copied: ids("a")})), "lost"},
		"only the producer":  {all(lacksA, goneA, onlyRestore(0)), "lost"},
		"only the consumer":  {all(lacksA, goneA, onlyRestore(1)), "lost; lost, but not reported as missing"},
	})
}

func TestARepairMayRefuseAKeyOnlyForTheVersionOfAnOrphan(t *testing.T) {
	t.Parallel()
	writesC := func(h *History) { h.write(30, Event{Name: "c", ID: "c", Version: 9}) }
	repair := func(refused int) change {
		return alsoReports(130, false, Row{Verdict: IsMissing, Missing: ids("b c"), Lacks: Lacks{Gone: ids("b c")}, Refused: refused})
	}
	end := func(missing string) change {
		return alsoReports(200, true, Row{Verdict: IsMissing, Missing: ids(missing), Orphans: ids("a")})
	}
	lacksBC := all(versions(5, 2), writesC, applies("a"), bothRestored)
	appliedLater := func(h *History) { h.End.Effects[0].At = 140 }
	checkCases(t, map[string]ruleCase{
		"refused":          {all(lacksBC, repair(2), end("b c")), ""},
		"no longer named":  {all(lacksBC, repair(2), end("b")), "lost, but not reported as missing"},
		"not refused":      {all(lacksBC, repair(0)), "lost; lost"},
		"no orphan":        {all(lacksBC, repair(2), onlyRestore(1)), "lost; lost"},
		"no lower version": {all(lacksBC, repair(2), versions(2, 2)), "lost; lost"},
		"applied later":    {all(lacksBC, repair(2), appliedLater), "lost; lost"},
	})
}
