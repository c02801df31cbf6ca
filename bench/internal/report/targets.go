package report

import (
	"bytes"
	"fmt"

	"github.com/seambus/seambus/bench/internal/frame"
)

// target is a value that was set before measuring. It is never lowered. Without least and most, the
// report only shows the figure.
type target struct {
	text        string
	figure      figure
	least, most float64
	// cause explains a miss, if the cause is known.
	cause string
}

// verdict is a target with the measured value.
type verdict struct {
	target

	value frame.Spread
	parts []float64 // the two medians, if the value is a ratio
}

// judge compares the results with the targets of their experiments.
func (r *Report) judge(targets []target) (verdicts []verdict) {
	if r.Size == frame.Tiny { // a tiny run has no useful figures
		return nil
	}
	for _, t := range targets {
		f := t.figure
		if r.result(f.experiment) == nil {
			continue
		}
		v := verdict{target: t, value: r.value(f)}
		if f.by != "" {
			v.parts = []float64{r.value(f.of(f.side)).Median, r.value(f.of(f.by)).Median}
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// verdictTable writes a table of targets, if there are any.
func verdictTable(md *bytes.Buffer, title string, verdicts []verdict) {
	if len(verdicts) == 0 {
		return
	}
	fmt.Fprintf(md, "\n## %s\n\n| | measured | target | |\n| --- | --- | --- | --- |\n", title)
	for _, v := range verdicts {
		fmt.Fprintf(md, "| %s ([%s](#%[2]s)) | %s | %s | %s |\n", v.text, v.figure.experiment, v.measured(), v.wanted(), v.outcome())
	}
}

func (v verdict) measured() string {
	if v.value.N == 0 || v.parts == nil {
		return spread(v.value)
	}
	return fmt.Sprintf("%s: %s and %s %s", spread(v.value), number(v.parts[0]), number(v.parts[1]), v.figure.metric)
}

func (v verdict) wanted() string {
	switch {
	case v.least != 0:
		return "at least " + number(v.least)
	case v.most != 0:
		return "at most " + number(v.most)
	default:
		return "none"
	}
}

func (v verdict) outcome() string {
	switch {
	case v.value.N == 0:
		return notMeasured
	case v.least == 0 && v.most == 0:
		return ""
	case v.value.Median >= v.least && (v.most == 0 || v.value.Median <= v.most):
		return "hit"
	case v.cause != "":
		return "**missed**: " + v.cause
	default:
		return "**missed**, cause not found yet"
	}
}

const notMeasured = "not measured"
