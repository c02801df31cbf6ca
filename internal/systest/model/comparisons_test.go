package model

import (
	"strings"
	"testing"
)

// ruleCase is a change of the good history, and the rules that it breaks.
type ruleCase struct {
	history change
	want    string
}

func checkCases(t *testing.T, cases map[string]ruleCase) {
	t.Helper()
	for name, c := range cases {
		h := good()
		c.history(h)
		var got []string
		for _, v := range Check(h) {
			got = append(got, v.Rule)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// reports adds a comparison with one row, while the services work.
func reports(at Time, r Row) change {
	r.Group, r.Topic = "g", "t"
	return func(h *History) {
		h.Comparisons = []Comparison{{Begin: at, End: at + 1, Verdict: r.Verdict, Rows: []Row{r}}}
	}
}

func finally(r Row) change {
	return all(reports(200, r), func(h *History) { h.Comparisons[0].Final = true })
}

func ids(list string) []string { return strings.Fields(list) }

func TestAComparisonNamesExactlyTheLostEvents(t *testing.T) {
	t.Parallel()
	lostA := func(h *History) { h.Lost = ids("a") }
	missing := func(list string, lacks Lacks) change {
		return reports(50, Row{Verdict: IsMissing, Missing: ids(list), Lacks: lacks})
	}
	reusedB := func(at Time) change {
		return func(h *History) {
			h.write(at, Event{Name: "another", ID: "b"})
			h.Sends = append(h.Sends, Send{Name: "b", At: 22}, Send{Name: "another", At: at + 2})
		}
	}
	opaque := func(h *History) { h.Comparisons[0].Opaque = true }
	unsure := func(v Verdict, list string) change {
		return reports(200, Row{Verdict: v, Unsure: ids(list), Lacks: Lacks{Gone: ids("a")}})
	}
	const unreported = "lost, but not reported as missing"
	orphan := func(late Time) change { return reports(200, Row{Verdict: IsMissing, Orphans: ids("b"), Late: late}) }
	checkCases(t, map[string]ruleCase{
		"lost by the broker":  {all(lostA, missing("a", Lacks{})), ""},
		"not lost":            {all(lostA, missing("b", Lacks{})), "reported as missing, but not lost"},
		"both lacked":         {missing("a b", Lacks{Gone: ids("a"), Copied: ids("b")}), ""},
		"one has a copy":      {missing("a", Lacks{Gone: ids("a"), Copied: ids("b")}), ""},
		"one is left out":     {missing("a", Lacks{Gone: ids("a b")}), "lost, but not reported as missing"},
		"id used again":       {all(reusedB(30), missing("b", Lacks{})), ""},
		"id used again later": {all(reusedB(60), missing("b", Lacks{})), "reported as missing, but not lost"},
		"unknown":             {unsure(IsUnknown, "a"), unreported},
		"opaque, unknown":     {all(unsure(IsUnknown, "a"), opaque), ""},
		"opaque, left out":    {all(unsure(IsUnknown, "b"), opaque), unreported},
		"opaque, complete":    {all(unsure(IsComplete, "a"), opaque), unreported},
		"orphan":              {orphan(0), "reported as lost by its producer"},
		"applied late":        {orphan(50), ""},
		"applied in time":     {orphan(90), "reported as lost by its producer"},
	})
}

func TestCompleteIsTrueAndAHealthyHistoryEndsComplete(t *testing.T) {
	t.Parallel()
	const (
		untrue    = "reported as complete, but not finished"
		unhealthy = "healthy history is not reported as complete"
	)
	complete := Row{Verdict: IsComplete}
	whole := func(v Verdict) change { return func(h *History) { h.Comparisons[0].Verdict = v } }
	swept := func(h *History) { h.Comparisons[0].KeepsEvents = 5 }
	ofSaga := func(h *History) { h.Comparisons[0].Rows[0].Group = "saga" }
	dead := all(applies("a"), is("b", Dead))
	commitAt := func(at Time) change {
		return func(h *History) {
			h.Sends = nil
			for i := range h.Writes {
				h.Writes[i].Committed = at
			}
		}
	}
	checkCases(t, map[string]ruleCase{
		"before the commits":     {all(reports(15, complete), commitAt(16)), ""},
		"after the commits":      {all(reports(15, complete), commitAt(14)), untrue},
		"before the writes":      {reports(5, complete), ""},
		"before an effect":       {reports(15, complete), untrue},
		"deleted by the outbox":  {all(reports(15, complete), swept), ""},
		"after the effects":      {finally(Row{Verdict: IsComplete, Applied: 2}), ""},
		"wrong counts":           {finally(Row{Verdict: IsComplete, Applied: 1}), "comparison has wrong counts"},
		"with a dead letter":     {all(dead, finally(Row{Verdict: IsComplete, Applied: 1, Dead: 1})), untrue},
		"waits for a letter":     {all(dead, finally(Row{Verdict: IsWaiting, Applied: 1, Dead: 1})), ""},
		"waits for nothing":      {finally(Row{Verdict: IsWaiting, Applied: 2}), unhealthy},
		"unknown":                {finally(Row{Verdict: IsUnknown, Applied: 2}), unhealthy},
		"unknown after a sweep":  {all(finally(Row{Verdict: IsUnknown}), swept), unhealthy},
		"unknown for a saga":     {all(finally(Row{Verdict: IsUnknown}), ofSaga), unhealthy},
		"unknown without ids":    {all(forgetsIDs, finally(Row{Verdict: IsUnknown, Unknown: 2})), ""},
		"whole worse than rows":  {all(finally(Row{Verdict: IsComplete, Applied: 2}), whole(IsUnknown)), "comparison differs from its rows"},
		"whole better than rows": {all(reports(15, Row{Verdict: IsWaiting}), whole(IsComplete)), "comparison differs from its rows"},
	})
}

func TestATraceAgreesWithEffectsAndRecords(t *testing.T) {
	t.Parallel()
	const wrong = "trace gives a wrong answer"
	says := func(state string) change { return func(h *History) { h.Traces = []Trace{{"g", "b", state}} } }
	dead := all(applies("a"), is("b", Dead))
	checkCases(t, map[string]ruleCase{
		"applied":         {says("applied"), ""},
		"applied unknown": {says("unknown"), wrong},
		"dead":            {all(dead, says("stored")), ""},
		"dead as applied": {all(dead, says("applied")), wrong},
	})
}

func TestAnAgeIsRealOrUnknown(t *testing.T) {
	t.Parallel()
	tells := func(told Time) change { return func(h *History) { h.Ages = []Age{{Told: told, Real: 213}} } }
	checkCases(t, map[string]ruleCase{
		"real":    {tells(213), ""},
		"unknown": {tells(-1), ""},
		"a guess": {tells(9), "status tells too small an age"},
	})
}

func TestStatusCountsOnlyFailuresThatHappened(t *testing.T) {
	t.Parallel()
	counts := func(result Result) change {
		return func(h *History) {
			h.Failures = []Failure{{At: 9, Group: "other", Events: 1}}
			h.Tries = append(h.Tries, Try{Group: "other", ID: "z", Result: result})
		}
	}
	checkCases(t, map[string]ruleCase{
		"an attempt has failed": {counts(Failed), ""},
		"an event is counted twice": {func(h *History) {
			counts(Failed)(h)
			counts(Failed)(h)
			h.Failures[0].Events = 2
		}, "status blames a group for failures that it did not have"},
		"none has failed": {counts(Fine), "status blames a group for failures that it did not have"},
	})
}
