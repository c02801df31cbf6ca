package model

import "testing"

func TestEachRuleOfWatchersCanBeBroken(t *testing.T) {
	t.Parallel()
	// The broker accepts a at 30 and b at 32. They are copied at 40 and 42.
	watches := func(ready Time, ids ...string) change {
		return func(h *History) {
			h.Sends, h.End.Running = []Send{{30, "a"}, {32, "b"}}, []string{"p"}
			h.Watching.Watchers = []Watcher{{Ready: ready, Process: "p", Service: "g", Copier: "w"}}
			h.Watching.Copies = []Copy{{40, "w", "a"}, {42, "w", "b"}}
			for i, id := range ids {
				h.Watching.Sights = append(h.Watching.Sights, Sight{At: Time(50 + 2*i), Process: "p", Topic: "t", Name: id, ID: id})
			}
		}
	}
	told := func(process, topic string, at Time) change {
		return func(h *History) { h.Watching.Misses = append(h.Watching.Misses, Miss{at, process, topic}) }
	}
	verified := func(r Row) change {
		return func(h *History) {
			r.Group, r.Topic = "w", "t"
			h.Comparisons = []Comparison{{Begin: 200, End: 201, Final: true, Verdict: r.Verdict, Rows: []Row{r}}}
		}
	}
	ended := func(h *History) { h.End.Running = []string{"q"} }
	keyMissing := func(h *History) { h.Watching.KeyMissing = 1 }
	panics := func(h *History) { h.Watching.Sights[0].Panics = true }
	copiesUnknown := func(h *History) { h.Watching.Copies = nil }
	crash := func(h *History) { h.Disturbances = []Disturbance{{At: 35}} }
	erasedUncopied := func(h *History) {
		h.Watching.Copies, h.Erasures = h.Watching.Copies[1:], []Erasure{{Begin: 35, End: 38, Erased: []string{"a"}, Complete: true}}
	}
	concurrent := func(a, b int64) change { // a is due during the transaction of b
		return func(h *History) { h.Writes[0].Events[0].Due, h.End.Numbers = 15, map[string]int64{"a": a, "b": b} }
	}
	const lacks, causeless, order = "watcher lacks an event and was not told", "watcher told without a cause", "watched out of order"
	for name, c := range map[string]struct {
		rule   string
		change change
	}{
		"all events":               {"", watches(5, "a", "b")},
		"copies":                   {"", watches(5, "a", "b", "a")},
		"lacks one":                {lacks, watches(5, "a")},
		"lacks an earlier one":     {"", watches(31, "b")},
		"has ended":                {"", all(watches(5, "a"), ended)},
		"has ended after a gap":    {order, all(watches(5, "b"), ended)},
		"told":                     {"", all(watches(5, "a"), keyMissing, told("p", "t", 43))},
		"told before the copy":     {lacks, all(watches(5, "a"), keyMissing, told("p", "t", 41))},
		"told after the send":      {"", all(watches(5, "a"), keyMissing, copiesUnknown, told("p", "t", 41))},
		"told before the send":     {lacks, all(watches(5, "a"), keyMissing, copiesUnknown, told("p", "t", 31))},
		"another process is told":  {lacks, all(watches(5, "a"), keyMissing, told("q", "t", 43))},
		"told of another topic":    {lacks, all(watches(5, "a"), keyMissing, told("p", "u", 43))},
		"erased, and told":         {"", all(watches(5, "b"), erasedUncopied, told("p", "t", 36))},
		"erased, and not told":     {lacks, all(watches(5, "b"), erasedUncopied)},
		"out of order":             {order, watches(5, "b", "a")},
		"repaired by the numbers":  {"", all(watches(5, "b", "a"), concurrent(2, 1), gives("w", "b", 35))},
		"against the numbers":      {order, all(watches(5, "b", "a"), concurrent(1, 2), gives("w", "b", 35))},
		"repair of the service":    {order, all(watches(5, "b", "a"), concurrent(2, 1), gives("g", "b", 35))},
		"earlier event comes late": {"", watches(31, "b", "a")},
		"missed event comes late":  {"", all(watches(5, "b", "a"), keyMissing, told("p", "t", 51))},
		"rolled back":              {"watcher got an event that was not published", watches(5, "a", "b", "c")},
		"told without a cause":     {causeless, all(watches(5, "a", "b"), told("p", "t", 60))},
		"told after a panic":       {"", all(watches(5, "a", "b"), panics, told("p", "t", 60))},
		"told twice of a panic":    {causeless, all(watches(5, "a", "b"), panics, told("p", "t", 60), told("p", "t", 61))},
		"told before the panic":    {causeless, all(watches(5, "a", "b"), panics, told("p", "t", 49))},
		"told of another's panic":  {causeless, all(watches(5, "a", "b"), panics, told("q", "t", 60))},
		"told after a crash":       {causeless, all(watches(5, "a", "b"), crash, told("p", "t", 60))},
		"told before the cause":    {causeless, all(watches(5, "a", "b"), erasedUncopied, told("p", "t", 34))},
		"told of an unreadable":    {"", all(watches(5, "b"), call("a", 0, Unreadable), told("p", "t", 60))},
		"copier is complete":       {"", all(watches(5, "a", "b"), verified(Row{Verdict: IsComplete}))},
		"copier waits":             {"healthy history is not reported as complete", all(watches(5, "a", "b"), verified(Row{Verdict: IsWaiting}))},
		"copier misses an event": {
			"reported as missing, but not lost", all(watches(5, "a", "b"), verified(Row{Verdict: IsMissing, Missing: []string{"a"}})),
		},
		"copier has an orphan": {
			"reported as lost by its producer", all(watches(5, "a", "b"), verified(Row{Verdict: IsMissing, Orphans: []string{"a"}})),
		},
	} {
		h := good()
		c.change(h)
		found := Check(h)
		if c.rule == "" && found != nil || c.rule != "" && (len(found) != 1 || found[0].Rule != c.rule) {
			t.Errorf("%s: want %q, found %v", name, c.rule, found)
		}
	}
}
