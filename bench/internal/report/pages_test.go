package report

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/bench/internal/experiments"
	"github.com/seambus/seambus/bench/internal/frame"
)

const root = "../../.."

func TestPagesAndChartShowThePublishedFigures(t *testing.T) {
	t.Parallel()
	r, err := Read(filepath.Join(root, "bench/results"), experiments.All())
	if err != nil {
		t.Fatal(err)
	}
	want := map[string][]byte{"bench/results/latest.md": r.markdown(), "bench/results/" + chartFile: r.chart()}
	for page := range pages {
		if want[page], err = r.page(root, page); err != nil {
			t.Fatal(err)
		}
	}
	for file, text := range want {
		if got, err := os.ReadFile(filepath.Join(root, file)); err != nil || !bytes.Equal(got, text) {
			t.Errorf("%s differs from what bench/results/latest.json gives (%v): move changes of its text to bench/internal/report, and run bench/run --render", file, err)
		}
	}
}

func shownBy(t *testing.T, page string) []figure {
	t.Helper()
	_, shown, err := new(Report).fill(pages[page])
	if err != nil {
		t.Fatal(err)
	}
	return shown
}

// A median of few rounds is noisy, so the README must not show it without its range.
func TestReadmeShowsTheRangeOfFiguresWithFewerThanNineRounds(t *testing.T) {
	t.Parallel()
	r, err := Read(filepath.Join(root, "bench/results"), experiments.All())
	if err != nil {
		t.Fatal(err)
	}
	text, shown, err := r.fill(pages["README.md"])
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range shown {
		if v := r.value(f); v.N < 9 && (v.N < 2 || !strings.Contains(text, spread(v))) {
			t.Errorf("%+v has %d rounds, but the README does not show a range for it", f, v.N)
		}
	}
}

func TestChartHasFiguresOfNineRounds(t *testing.T) {
	t.Parallel()
	for _, e := range experiments.All() {
		for _, b := range bars {
			if e.Rounds < 9 && figures[b.ratio].experiment == e.Name {
				t.Errorf("%s has %d rounds", e.Name, e.Rounds)
			}
		}
	}
}

func allTargets() []target {
	return slices.Concat(ordinaryTargets(), headline(), distantTargets(), backlogTargets(), otherTargets())
}

func TestAPageOrTheReportsSummaryUsesEachExperiment(t *testing.T) {
	t.Parallel()
	var shown []figure
	for _, target := range allTargets() {
		shown = append(shown, target.figure)
	}
	for page := range pages {
		shown = append(shown, shownBy(t, page)...)
	}
	for _, e := range experiments.All() {
		if !slices.ContainsFunc(shown, func(f figure) bool { return f.experiment == e.Name }) {
			t.Errorf("no page or target shows a figure of %s: add a row to targets_list.go, or remove the experiment", e.Name)
		}
	}
}

// A figure with a wrong name would never be measured, and its target never checked.
func TestFiguresNameExistingSides(t *testing.T) {
	t.Parallel()
	r := new(Report)
	for _, e := range experiments.All() {
		result := frame.Result{Name: e.Name}
		for _, c := range e.Cases(frame.Full) {
			measured := frame.CaseResult{Name: c.Name}
			for _, s := range c.Sides {
				measured.Sides = append(measured.Sides, frame.SideResult{Name: s.Name, Samples: []frame.Sample{{"any": 1}}})
			}
			result.Cases = append(result.Cases, measured)
		}
		r.Put(result)
	}
	check := func(name string, f figure) {
		if f.metric = "any"; r.value(f).N == 0 {
			t.Errorf("%s: no experiment measures %+v", name, f)
		}
	}
	for name, f := range figures {
		check(name, f)
	}
	for _, target := range allTargets() {
		check(target.text, target.figure)
	}
}
