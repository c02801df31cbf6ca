package report

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
)

// Report is the result of a run.
type Report struct {
	Machine     Machine            `json:"machine"`
	Size        frame.Size         `json:"size"`
	Began       time.Time          `json:"began"`
	Took        time.Duration      `json:"took"`
	Results     []frame.Result     `json:"results"`
	Experiments []frame.Experiment `json:"-"`
}

// Read returns the report in dir. all lists the experiments that it may have.
func Read(dir string, all []frame.Experiment) (*Report, error) {
	file := filepath.Join(dir, "latest.json")
	text, err := os.ReadFile(file) //nolint:gosec // the user chooses the directory
	if err != nil {
		return nil, err
	}
	r := &Report{Experiments: all}
	if err := json.Unmarshal(text, r); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	for _, result := range r.Results {
		if !slices.ContainsFunc(all, func(e frame.Experiment) bool { return e.Name == result.Name }) {
			return nil, fmt.Errorf("%s has the unknown experiment %q: measure again", file, result.Name)
		}
	}
	return r, nil
}

// Put adds a result. It replaces an earlier result of the same experiment.
func (r *Report) Put(result frame.Result) {
	if old := r.result(result.Name); old != nil {
		*old = result
		return
	}
	r.Results = append(r.Results, result)
}

// result returns the result of an experiment, or nil.
func (r *Report) result(name string) *frame.Result {
	if i := slices.IndexFunc(r.Results, func(result frame.Result) bool { return result.Name == name }); i >= 0 {
		return &r.Results[i]
	}
	return nil
}

// Lacks returns the experiments that have failed or were not run.
func (r *Report) Lacks() (lacking []frame.Experiment) {
	for _, e := range r.Experiments {
		if result := r.result(e.Name); result == nil || result.Failed() {
			lacking = append(lacking, e)
		}
	}
	return lacking
}

// Write writes latest.json, latest.md and the chart to dir.
func (r *Report) Write(dir string) error {
	raw, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil { //nolint:gosec // the report is readable for all users
		return err
	}
	return errors.Join(write(dir, "latest.json", append(raw, '\n')), write(dir, "latest.md", r.markdown()), write(dir, chartFile, r.chart()))
}

func (r *Report) markdown() []byte {
	var md bytes.Buffer
	r.head(&md)
	verdictTable(&md, "An ordinary service", r.judge(ordinaryTargets()))
	verdictTable(&md, "One process beside River", r.judge(headline()))
	verdictTable(&md, "A broker that is 20 ms away", r.judge(distantTargets()))
	verdictTable(&md, "Behind a backlog", r.judge(backlogTargets()))
	verdictTable(&md, "Other brokers, databases and workloads", r.judge(otherTargets()))
	r.machine(&md)
	for _, e := range r.Experiments {
		if result := r.result(e.Name); result != nil {
			section(&md, e, result)
		}
	}
	return md.Bytes()
}

func write(dir, name string, text []byte) error {
	return os.WriteFile(filepath.Join(dir, name), text, 0o644) //nolint:gosec // the report is readable for all users
}

func (r *Report) head(md *bytes.Buffer) {
	fmt.Fprintf(md, "# Results of the benchmarks\n\nOne run of `bench/run` at commit %s, on %d cores: %s, size %s, %v. The [README](../README.md) explains how it measures.\n",
		r.Machine.Commit, r.Machine.Cores, minute(r.Began), r.Size, r.Took.Round(time.Second))
	md.WriteString("The whole path is: record, relay, broker, inbox, effect. A value is the median of the rounds, with the smallest and the largest in brackets. " +
		"A ratio divides two medians, and its brackets have the smallest and the largest ratio within one round. If they include 1, the run shows no " +
		"clear difference. The targets were set before measuring.\n")
	for _, doubt := range r.doubts() {
		fmt.Fprintf(md, "\n**%s**\n", doubt)
	}
	fmt.Fprintf(md, "\n![Events a second on the whole path](%s)\n", chartFile)
}

func minute(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

func (r *Report) machine(md *bytes.Buffer) {
	m := r.Machine
	fmt.Fprintf(md, "\n## Machine\n\n| | |\n| --- | --- |\n| machine | %s, %d cores, %d GB, %s |\n| busy before the start | %.0f %% |\n| Go | %s |\n",
		m.CPU, m.Cores, m.MemoryGB, m.System, 100*m.Busy, m.Go)
	for _, name := range sortedKeys(m.Servers) {
		fmt.Fprintf(md, "| %s | %s |\n", name, cell(m.Servers[name]))
	}
	for _, name := range peers {
		if v := m.Modules[name]; v != "" {
			fmt.Fprintf(md, "| %s | %s |\n", name, v)
		}
	}
	md.WriteString("\nIn the table of an experiment, a ratio is the value of the first side divided by the value of this side. Compare ratios, " +
		"because absolute figures change with the load of the machine.\n")
}

// doubts returns reasons why the figures should not be used.
func (r *Report) doubts() (doubts []string) {
	if r.Size == frame.Tiny || r.Size == frame.Quick {
		doubts = append(doubts, "This was not a full run. Its figures only show that everything works.")
	}
	busy := r.Machine.Busy
	var again, failed []string
	for i := range r.Results {
		if origin := r.Results[i].Again; origin != nil {
			busy = max(busy, origin.Busy)
			again = append(again, r.Results[i].Name)
		}
	}
	if busy > 0.2 {
		doubts = append(doubts, "Other programs used the machine, which affects rates and latencies. Allocations, calls and ratios are more reliable.")
	}
	if again != nil {
		doubts = append(doubts, "Measured in a later run: "+strings.Join(again, ", ")+".")
	}
	for _, e := range r.Lacks() {
		failed = append(failed, e.Name)
	}
	if failed != nil {
		doubts = append(doubts, "Failed or not run: "+strings.Join(failed, ", ")+".")
	}
	return doubts
}

func sortedKeys(m map[string]string) []string {
	var keys []string
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}

func section(md *bytes.Buffer, e frame.Experiment, result *frame.Result) {
	fmt.Fprintf(md, "\n## %s\n\n%s\n\n%s\n", e.Name, e.Question, e.How)
	if result.Again != nil {
		fmt.Fprintf(md, "\nMeasured at commit %s: %s.\n", result.Again.Commit, minute(result.Again.Began))
	}
	if result.Error != "" {
		fmt.Fprintf(md, "\n**Failed:** %s\n", cell(result.Error))
	}
	for _, c := range result.Cases {
		fmt.Fprintf(md, "\n### %s: %s\n\n", e.Name, c.Name)
		if c.Error != "" {
			fmt.Fprintf(md, "**Failed:** %s\n\n", cell(c.Error))
		}
		table(md, e, &c)
	}
}

// table writes a table with a line for each side.
func table(md *bytes.Buffer, e frame.Experiment, c *frame.CaseResult) {
	var samples []frame.Sample
	for _, s := range c.Sides {
		samples = append(samples, s.Samples...)
	}
	metrics := frame.Metrics(samples)
	if len(metrics) == 0 {
		return
	}
	fmt.Fprintf(md, "| side | rounds | %s | ratio (%s) |\n|%s\n", strings.Join(metrics, " | "), e.Metric, strings.Repeat(" --- |", len(metrics)+3))
	for i := range c.Sides {
		s := &c.Sides[i]
		fmt.Fprintf(md, "| %s | %d |", s.Name, len(s.Samples))
		for _, m := range metrics {
			fmt.Fprintf(md, " %s |", spread(s.Of(m)))
		}
		by := ""
		if i > 0 {
			by = spread(c.Sides[0].Ratio(s, e.Metric))
		}
		fmt.Fprintf(md, " %s |\n", by)
	}
}

// spread formats a median with the smallest and largest value.
func spread(s frame.Spread) string {
	switch s.N {
	case 0:
		return ""
	case 1:
		return number(s.Median)
	default:
		return fmt.Sprintf("%s (%s–%s)", number(s.Median), number(s.Min), number(s.Max))
	}
}

// number formats a value with three significant digits and separators for thousands.
func number(v float64) string {
	switch {
	case v != 0 && v < 0.01 && v > -0.01:
		return fmt.Sprintf("%.2g", v)
	case v < 10 && v > -10:
		return fmt.Sprintf("%.2f", v)
	case v < 100 && v > -100:
		return fmt.Sprintf("%.1f", v)
	}
	text := fmt.Sprintf("%.0f", v)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// cell shortens a text and removes characters that would break a table.
func cell(text string) string {
	text = strings.ReplaceAll(strings.ReplaceAll(text, "|", "/"), "\n", " ")
	if len(text) > 500 {
		text = text[:500] + " …"
	}
	return text
}
