package report

import (
	"os"
	"path/filepath"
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
	for _, c := range []struct {
		ours, theirs float64
		side, want   string
	}{
		{20, 10, "seambus", "hit"}, // and no cause
		{19, 10, "seambus", "**missed**: the cause"},
		{19, 10, "unknown", "not measured"},
	} {
		r := Report{Results: []frame.Result{result(c.ours, c.theirs)}}
		twice := target{figure: rate("x", c.side).over("peer"), least: 2, cause: "the cause"}
		if got := r.judge([]target{twice})[0].outcome(); got != c.want {
			t.Errorf("%v by %v: %q, want %q", c.ours, c.theirs, got, c.want)
		}
	}
}

func TestHeadlineHasAtMostTwelveRows(t *testing.T) {
	t.Parallel()
	if n := len(headline()); n > 12 {
		t.Errorf("%d rows", n)
	}
}

func TestReportIsWrittenAgainFromItsFigures(t *testing.T) {
	t.Parallel()
	dir, measured := t.TempDir(), result(16, 10)
	measured.Name, measured.Cases[0].Sides[0].Name, measured.Cases[0].Sides[1].Name = "wholepath", oursWrites, river
	if err := (&Report{Size: frame.Full, Results: []frame.Result{measured}}).Write(dir); err != nil {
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
	if want := "| 1.60: 16.0 and 10.0 events/s | at least 1.50 | hit"; err != nil || !strings.Contains(string(text), want) {
		t.Errorf("error %v, or the report lacks %q:\n%s", err, want, text)
	}
}

func TestLaterResultReplacesOnlyItsExperiment(t *testing.T) {
	t.Parallel()
	r := Report{
		Experiments: []frame.Experiment{{Name: "x"}, {Name: "y"}, {Name: "z"}},
		Results:     []frame.Result{{Name: "x", Error: "failed"}, {Name: "y"}},
	}
	if lacks := r.Lacks(); len(lacks) != 2 || lacks[0].Name != "x" || lacks[1].Name != "z" {
		t.Errorf("the report lacks %+v, want x and z", lacks)
	}
	again := result(20, 10)
	again.Again = &frame.Origin{Commit: "abc"}
	r.Put(again)
	for _, want := range []string{"Measured in a later run: x.", "Measured at commit abc", "Failed or not run: z.", "## y"} {
		if text := string(r.markdown()); !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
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
	for _, want := range []string{"Failed or not run: y.", "**Failed:** given up / after 2m0s", "| peer | 1 | 10.0 | 2.00 |"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
	for _, file := range []string{chartFile, "latest.json"} {
		if info, err := os.Stat(filepath.Join(dir, file)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v", file, err)
		}
	}
}
