package frame

import (
	"slices"
	"time"
)

// Result is the result of an experiment. It is also stored as JSON.
type Result struct {
	Name  string        `json:"name"`
	Cases []CaseResult  `json:"cases"`
	Error string        `json:"error,omitempty"`
	Took  time.Duration `json:"took"`
	// Again is set if the experiment was measured after the run that has made the report.
	Again *Origin `json:"again,omitempty"`
}

// Origin says when an experiment was measured, and with which code.
type Origin struct {
	Commit string    `json:"commit"`
	Began  time.Time `json:"began"`
	Busy   float64   `json:"busy"` // processor usage by other programs just before the start
}

// CaseResult holds the samples of one case.
type CaseResult struct {
	Name  string       `json:"name"`
	Error string       `json:"error,omitempty"`
	Sides []SideResult `json:"sides"`
}

// SideResult holds one sample per round.
type SideResult struct {
	Name    string   `json:"name"`
	Samples []Sample `json:"samples"`
}

// Failed reports whether the experiment or one of its cases failed.
func (r *Result) Failed() bool {
	return r.Error != "" || slices.ContainsFunc(r.Cases, func(c CaseResult) bool { return c.Error != "" })
}

// Side returns the side with this name.
func (c *CaseResult) Side(name string) (*SideResult, bool) {
	i := slices.IndexFunc(c.Sides, func(s SideResult) bool { return s.Name == name })
	if i < 0 {
		return nil, false
	}
	return &c.Sides[i], true
}

// Spread is a median with the smallest and largest value.
type Spread struct {
	Median float64 `json:"median"`
	Min    float64 `json:"min"`
	Max    float64 `json:"max"`
	N      int     `json:"n"`
}

// SpreadOf returns the spread of values.
func SpreadOf(values []float64) Spread {
	if len(values) == 0 {
		return Spread{}
	}
	v := slices.Sorted(slices.Values(values))
	m := v[len(v)/2]
	if len(v)%2 == 0 {
		m = (m + v[len(v)/2-1]) / 2
	}
	return Spread{Median: m, Min: v[0], Max: v[len(v)-1], N: len(v)}
}

// Of returns the spread of a metric over the rounds.
func (s *SideResult) Of(metric string) Spread {
	var values []float64
	for _, sample := range s.Samples {
		if v, ok := sample[metric]; ok {
			values = append(values, v)
		}
	}
	return SpreadOf(values)
}

// Ratio compares s with other. All ratios in the report, the pages and the chart come from here.
//
// Its Median is the median of s divided by the median of other, so a reader can check it against the
// two values. Min and Max are the smallest and the largest ratio within one round. The ratio of the
// medians is always between them.
func (s *SideResult) Ratio(other *SideResult, metric string) Spread {
	var ours, theirs, ratios []float64
	for i := range min(len(s.Samples), len(other.Samples)) {
		a, okA := s.Samples[i][metric]
		b, okB := other.Samples[i][metric]
		if okA && okB && b != 0 {
			ours, theirs, ratios = append(ours, a), append(theirs, b), append(ratios, a/b)
		}
	}
	spread := SpreadOf(ratios)
	if spread.N > 0 {
		spread.Median = SpreadOf(ours).Median / SpreadOf(theirs).Median
	}
	return spread
}
