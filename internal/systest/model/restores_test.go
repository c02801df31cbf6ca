package model

import "testing"

func TestARestoreOfTheConsumerUndoesOnlyTheOrdersSinceItsBackup(t *testing.T) {
	t.Parallel()
	restores := func(r Restore) change { return func(h *History) { h.Restores = []Restore{r} } }
	discarded := func(h *History) { order(Discard)(h); h.Orders[0].Of = Waiting }
	for name, c := range map[string]struct {
		Restore
		stands bool
	}{
		"undone":             {Restore{Backup: 40, At: 60}, false},
		"before the backup":  {Restore{Backup: 55, At: 60}, true},
		"after the restore":  {Restore{Backup: 40, At: 45}, true},
		"the other database": {Restore{Backup: 40, At: 60, Producer: true}, true},
	} {
		want := ""
		if c.stands {
			want = "discarded letter deleted without a retention; discarded event came back"
		}
		checkCases(t, map[string]ruleCase{name: {all(discarded, restores(c.Restore)), want}})
	}
}

func TestEventsThatTheirProducerHasLostAreOrphans(t *testing.T) {
	t.Parallel()
	losesA := func(h *History) { h.Restores = []Restore{{Backup: 5, At: 15, Producer: true}} }
	repairsB := func(h *History) { h.Lost = ids("b") }
	checkCases(t, map[string]ruleCase{
		"named":       {all(losesA, finally(Row{Verdict: IsMissing, Applied: 1, Orphans: ids("a")})), ""},
		"not named":   {all(losesA, finally(Row{Verdict: IsComplete, Applied: 1})), "lost by its producer, but not reported"},
		"not checked": {all(losesA, finally(Row{Verdict: IsComplete, Applied: 1, KeptFrom: 20})), ""},
		"checked":     {all(losesA, finally(Row{Verdict: IsComplete, Applied: 1, KeptFrom: 5})), "lost by its producer, but not reported"},
		"too many":    {all(losesA, finally(Row{Verdict: IsMissing, Applied: 1, Orphans: ids("a b")})), "reported as lost by its producer"},

		"overtaken":             {all(losesA, applies("b", "a")), "applied out of order"},
		"overtaken by a repair": {all(losesA, repairsB, applies("b", "a")), ""},
		"no orphan":             {all(repairsB, applies("b", "a")), "applied out of order"},
	})
}

func TestARestoreMayLoseTheRecordOfAnEventOnlyIfASnapshotContainsIt(t *testing.T) {
	t.Parallel()
	restored := func(h *History) { h.Restores = []Restore{{Backup: 40, At: 60}} }
	snapshot := func(h *History) { h.Writes[1].Events[0].SnapshotFor = "g" }
	lacksA := all(versions(1, 2), applies("b"))
	checkCases(t, map[string]ruleCase{
		"in the snapshot": {all(lacksA, snapshot, restored), ""},
		"no restore":      {all(lacksA, snapshot), "lost"},
		"only stale":      {all(lacksA, restored), "lost"},
	})
}

func TestARepairOrdersOnlyConcurrentEventsByTheirNumbers(t *testing.T) {
	t.Parallel()
	// a is scheduled, and sent before b. The transaction of b lasts from 20 to 21.
	due := func(at, sent Time) change {
		return func(h *History) { h.Writes[0].Events[0].Due, h.Sends = at, []Send{{sent, "a"}, {50, "b"}} }
	}
	numbers := func(a, b int64) change { return func(h *History) { h.End.Numbers = map[string]int64{"a": a, "b": b} } }
	repaired := gives("g", "b", 60)
	swapped := all(applies("b", "a"), due(15, 30), numbers(2, 1))
	restored := func(h *History) { h.Restores = []Restore{{Backup: 55, At: 70}} }
	leaves := func(copied string) change {
		return alsoReports(80, false, Row{Verdict: IsWaiting, Lacks: Lacks{Copied: ids(copied)}})
	}
	commits := func(at Time) change { return func(h *History) { h.Writes[1].Committed = at } }
	checkCases(t, map[string]ruleCase{
		"due during the commit":    {all(applies("b", "a"), due(25, 30), numbers(2, 1), repaired, commits(28)), ""},
		"due after the commit":     {all(applies("b", "a"), due(25, 30), numbers(2, 1), repaired, commits(23)), "applied out of order"},
		"concurrent":               {all(swapped, repaired), ""},
		"no repair":                {swapped, "applied out of order"},
		"lost, but not repaired":   {all(swapped, func(h *History) { h.Lost = ids("b") }), "applied out of order"},
		"repair of the other one":  {all(swapped, gives("g", "a", 60)), "applied out of order"},
		"repair of another group":  {all(swapped, gives("x", "b", 60)), "applied out of order"},
		"undone repair":            {all(swapped, repaired, restored), "applied out of order"},
		"late copies":              {all(swapped, restored, leaves("a b")), ""},
		"copy of the other one":    {all(swapped, restored, leaves("a")), "applied out of order"},
		"repair after the effect":  {all(swapped, gives("g", "b", 101)), "applied out of order"},
		"against the numbers":      {all(applies("b", "a"), due(15, 30), numbers(1, 2), repaired), "applied out of order"},
		"sent before the write":    {all(applies("b", "a"), due(15, 19), numbers(2, 1), repaired), "applied out of order"},
		"due only after the write": {all(applies("b", "a"), due(25, 30), numbers(2, 1), repaired), "applied out of order"},
	})
}

func TestARepairFollowsTheOutboxThatHasSentAScheduledEventAgain(t *testing.T) {
	t.Parallel()
	// a is sent at 14, the restore undoes this, and b is recorded at 20.
	overtaken := all(applies("b", "a"), func(h *History) {
		h.Writes[0].Events[0].Due, h.Sends = 13, []Send{{14, "a"}, {22, "b"}, {23, "a"}}
	})
	restored := func(h *History) { h.Restores = []Restore{{Backup: 12, At: 15, Producer: true}} }
	numbers := func(a, b int64) change { return func(h *History) { h.End.Numbers = map[string]int64{"a": a, "b": b} } }
	compared := func(repair bool) change {
		return func(h *History) {
			h.Comparisons = []Comparison{{Begin: 24, End: 24, Verdict: IsComplete, Repair: repair}}
		}
	}
	checkCases(t, map[string]ruleCase{
		"by the numbers":      {all(overtaken, restored, numbers(2, 1), compared(true)), ""},
		"against the numbers": {all(overtaken, restored, numbers(1, 2), compared(true)), "applied out of order"},
		"no repair":           {all(overtaken, restored, numbers(2, 1), compared(false)), "applied out of order"},
		"no restore":          {all(overtaken, numbers(2, 1), compared(true)), "applied out of order"},
	})
}
