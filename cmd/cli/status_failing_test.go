package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/observe/metrics"
	"github.com/seambus/seambus/internal/ops/status"
)

func TestTheTextHasEachCauseAndMetricsOnlyTheLargestOfAProblem(t *testing.T) {
	t.Parallel()
	since := time.Date(2026, 3, 2, 9, 14, 5, 0, time.UTC)
	g := &status.Group{Place: status.Place{Topic: "orders", Group: "mail"}, Failing: status.Failing{Events: 5, Since: since, Causes: []status.Cause{
		{Title: "no template", Events: 4, Since: since}, {Title: "down", Events: 1, Since: since, Example: status.Example{ID: "e7", Key: "k", Error: "down \x1b503"}},
	}}}
	r := &status.Report{Groups: []*status.Group{g}}
	var text strings.Builder
	const want = "  4 since 2026-03-02T09:14:05Z: no template\n  1 since 2026-03-02T09:14:05Z: down\n" +
		"    for example, event e7 with key \"k\": down "
	if err := printStatus(&text, r); err != nil || !strings.Contains(text.String(), want) || !strings.Contains(text.String(), "503") || strings.Contains(text.String(), "\x1b") {
		t.Errorf("%v:\n%s", err, &text)
	}
	if got := r.Figures().Failing; len(got) > 0 {
		t.Errorf("without a problem: %v", got)
	}
	g.Add(status.Problem{Place: g.Place, Level: status.Critical, Kind: "failing"})
	for title, e := range map[string]*exposition{"": {}, "no template": {showsErrors: true}} {
		got := e.figures(r).Failing[metrics.Problem{Place: metrics.Place(g.Place), Kind: "failing"}]
		if got != (metrics.Failing{Events: 5, Since: since, Level: "critical", Error: title}) {
			t.Errorf("got %+v, want the error %q", got, title)
		}
	}
}
