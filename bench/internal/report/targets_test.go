package report

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/bench/internal/experiments"
	"github.com/seambus/seambus/bench/internal/frame"
)

func result(ours, theirs float64) frame.Result {
	return frame.Result{Name: "x", Cases: []frame.CaseResult{{Name: "one", Sides: []frame.SideResult{
		{Name: "seambus", Samples: []frame.Sample{{frame.Rate: ours}}}, {Name: "peer", Samples: []frame.Sample{{frame.Rate: theirs}}},
	}}}}
}

func TestVerdicts(t *testing.T) {
	t.Parallel()
	target := Target{Experiment: "x", Side: "seambus", By: "peer", Metric: frame.Rate, Least: 2, Cause: "the cause"}
	for _, c := range []struct {
		ours, theirs float64
		side, want   string
	}{
		{20, 10, "seambus", "hit"}, // and no cause
		{19, 10, "seambus", "**missed**: the cause"},
		{19, 10, "unknown", `not measured: "unknown" of "" was not measured`},
	} {
		target.Side = c.side
		r := result(c.ours, c.theirs)
		if got := target.judge(&r).verdict(); got != c.want {
			t.Errorf("%v by %v: %q, want %q", c.ours, c.theirs, got, c.want)
		}
	}
}

func TestReportOpensWithAtMostTwelveRows(t *testing.T) {
	t.Parallel()
	if n := len(headline()); n > 12 {
		t.Errorf("%d rows", n)
	}
}

func TestReportIsWrittenAgainFromItsFigures(t *testing.T) {
	t.Parallel()
	dir, measured := t.TempDir(), result(12, 10)
	measured.Name, measured.Cases[0].Sides[1].Name = "wholepath", "river"
	if err := (&Report{Size: frame.Full, Results: []frame.Result{measured}}).Save(dir); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(dir, nil); err == nil || !strings.Contains(err.Error(), `unknown experiment "wholepath"`) {
		t.Errorf("without the experiment: %v", err)
	}
	r, err := Read(dir, experiments.All())
	if err == nil {
		err = r.Write(dir)
	}
	text, _ := os.ReadFile(filepath.Join(dir, "latest.md"))
	if want := "| 1.20: 12.0 and 10.0 events/s | at least 1.10 | hit"; err != nil || !strings.Contains(string(text), want) {
		t.Errorf("error %v, or the report lacks %q:\n%s", err, want, text)
	}
}

// Each target must name an existing experiment, case and side, because it would otherwise never be
// checked.
func TestTargetsNameExistingSides(t *testing.T) {
	t.Parallel()
	for _, target := range append(headline(), partTargets()...) {
		size := frame.Full
		if target.Long {
			size = frame.Long
		}
		has := func(prefix, side string) bool {
			return slices.ContainsFunc(experiments.All(), func(e frame.Experiment) bool {
				return e.Name == target.Experiment && slices.ContainsFunc(e.Cases(size), func(c frame.Case) bool {
					return strings.HasPrefix(c.Name, prefix) && slices.ContainsFunc(c.Sides, func(s frame.Side) bool { return s.Name == side })
				})
			})
		}
		if !has(target.Case, target.Side) || target.By != "" && !has(target.Case, target.By) {
			t.Errorf("%s: %q has no case %q with sides %q and %q", target.Text, target.Experiment, target.Case, target.Side, target.By)
		}
	}
}

func TestReportSaysWhatFailed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := Report{
		Size: frame.Full, Experiments: []frame.Experiment{{Name: "x", Metric: frame.Rate}, {Name: "y", Metric: frame.Rate}},
		Results: []frame.Result{result(20, 10), {Name: "y", Error: "given up | after 2m0s"}},
	}
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "latest.md"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"Not everything was measured; see y.", "**Failed:** given up / after 2m0s", "| peer | 1 | 10.0 | 2.00 |", "![x, events/s](x.svg)"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
	for _, file := range []string{"x.svg", "latest.json"} {
		if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v", file, err)
		}
	}
}
