package report

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Target is a value that was set before measuring. It is never lowered. Without Least and Most, the
// report only shows the figure.
type Target struct {
	Text       string `json:"text"`
	Experiment string `json:"experiment"`
	// Case is the beginning of the case's name. If several cases match, the last one is used. Side
	// is the full name of the side.
	Case   string `json:"case"`
	Side   string `json:"side"`
	Metric string `json:"metric"`
	// By is a side. If it is set, the target is the ratio of Side to By, calculated for each round.
	// By is in the same case, or in the first case whose name begins with ByCase.
	By     string  `json:"by,omitempty"`
	ByCase string  `json:"by_case,omitempty"` //nolint:tagliatelle // the report uses snake case
	Least  float64 `json:"least,omitempty"`
	Most   float64 `json:"most,omitempty"`
	// Long means that a full run leaves the case out.
	Long bool `json:"-"`
	// Cause explains a miss, if the cause is known.
	Cause string `json:"cause,omitempty"`
}

// Verdict is a target with the measured value.
type Verdict struct {
	Target

	Measured frame.Spread `json:"measured"`
	// Parts are the medians of Side and By, if Measured is a ratio.
	Parts []float64 `json:"parts,omitempty"`
	Hit   bool      `json:"hit"`
	// Why is the reason if nothing was measured.
	Why string `json:"why,omitempty"`
}

// judge compares the results with the targets of their experiments.
func (r *Report) judge(targets []Target) (verdicts []Verdict) {
	if r.Size == frame.Tiny { // a tiny run has no useful figures
		return nil
	}
	for _, t := range targets {
		for i := range r.Results {
			if r.Results[i].Name == t.Experiment && (!t.Long || r.Size != frame.Full) {
				verdicts = append(verdicts, t.judge(&r.Results[i]))
			}
		}
	}
	return verdicts
}

func (t Target) judge(r *frame.Result) Verdict {
	v := Verdict{Target: t}
	s := t.find(r, t.Case, t.Side, true)
	if s == nil {
		v.Why = fmt.Sprintf("%q of %q was not measured", t.Side, t.Case)
		return v
	}
	v.Measured = s.Of(t.Metric)
	if t.By != "" {
		caseName, last := t.Case, true
		if t.ByCase != "" {
			caseName, last = t.ByCase, false
		}
		by := t.find(r, caseName, t.By, last)
		if by == nil {
			v.Why = fmt.Sprintf("%q was not measured", t.By)
			return v
		}
		v.Measured, v.Parts = s.Ratio(by, t.Metric), []float64{v.Measured.Median, by.Of(t.Metric).Median}
	}
	if v.Measured.N == 0 {
		v.Why = "not measured"
		return v
	}
	v.Hit = (t.Least == 0 || v.Measured.Median >= t.Least) && (t.Most == 0 || v.Measured.Median <= t.Most)
	return v
}

func (t Target) find(r *frame.Result, prefix, side string, last bool) (found *frame.SideResult) {
	for i := range r.Cases {
		if !strings.HasPrefix(r.Cases[i].Name, prefix) || r.Cases[i].Error != "" {
			continue
		}
		if s, ok := r.Cases[i].Side(side); ok {
			if found = s; !last {
				return found
			}
		}
	}
	return found
}

// verdictTable writes a table of targets, if there are any.
func verdictTable(md *bytes.Buffer, title string, verdicts []Verdict) {
	if len(verdicts) == 0 {
		return
	}
	fmt.Fprintf(md, "\n## %s\n\n| | measured | target | |\n| --- | --- | --- | --- |\n", title)
	for _, v := range verdicts {
		fmt.Fprintf(md, "| %s ([%s](#%[2]s)) | %s | %s | %s |\n", v.Text, v.Experiment, v.measured(), v.wanted(), v.verdict())
	}
}

func (v Verdict) measured() string {
	if v.Why != "" || v.Parts == nil {
		return spread(v.Measured)
	}
	return fmt.Sprintf("%s: %s and %s %s", spread(v.Measured), number(v.Parts[0]), number(v.Parts[1]), v.Metric)
}

func (v Verdict) wanted() string {
	switch {
	case v.Least != 0:
		return "at least " + number(v.Least)
	case v.Most != 0:
		return "at most " + number(v.Most)
	default:
		return "none"
	}
}

func (v Verdict) verdict() string {
	switch {
	case v.Why != "":
		return "not measured: " + cell(v.Why)
	case v.Least == 0 && v.Most == 0:
		return ""
	case v.Hit:
		return "hit"
	case v.Cause != "":
		return "**missed**: " + v.Cause
	default:
		return "**missed**, cause not found yet"
	}
}
