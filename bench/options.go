package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/seambus/seambus/bench/internal/experiments"
	"github.com/seambus/seambus/bench/internal/frame"
)

// Directories for reports. By default only a run of all experiments, or --update, changes the
// published report.
const (
	published   = "results"
	partialRuns = ".partial"
)

// options holds the command-line flags.
type options struct {
	size    frame.Size
	rounds  int
	timeout time.Duration
	out     string
	profile string // directory
	list    bool
	render  bool
	update  bool
	verbose bool
	chosen  []frame.Experiment
	named   bool // chosen comes from --only
}

func parse(args []string) (*options, error) {
	o := &options{size: frame.Full}
	var only []string
	var quick, tiny, long bool
	fs := pflag.NewFlagSet("bench", pflag.ContinueOnError)
	fs.BoolVar(&quick, "quick", false, "run the experiments with less work, in about five minutes")
	fs.BoolVar(&tiny, "tiny", false, "run each experiment once with very little work, to check that it works")
	fs.BoolVar(&long, "long", false, "run twice the rounds, with more events; takes hours")
	fs.StringSliceVar(&only, "only", nil, "run only these experiments: NAME,NAME")
	fs.IntVar(&o.rounds, "rounds", 0, "number of rounds (default: see --list)")
	fs.DurationVar(&o.timeout, "timeout", 0, "time after which an experiment is stopped (default: twice its planned time and 2m; 3h with --long or --rounds)")
	fs.StringVar(&o.out, "out", "", "directory for the report, its chart and raw figures (default "+published+" for a complete run and --update, otherwise "+partialRuns+")")
	fs.BoolVar(&o.update, "update", false, "keep the report, and measure again the experiments of --only (default: those that failed or are missing)")
	fs.BoolVar(&o.render, "render", false, "write the report, its chart and the figures in the pages again from latest.json, without measuring")
	fs.StringVar(&o.profile, "profile", "", "write a CPU profile of each experiment into this directory, with labels case and side")
	fs.BoolVar(&o.list, "list", false, "list the experiments with their rounds and durations, and exit")
	fs.BoolVarP(&o.verbose, "verbose", "v", false, "log every measurement")
	if err := fs.Parse(args); err != nil {
		return nil, err
	}
	var errs []error
	if fs.NArg() > 0 {
		errs = append(errs, fmt.Errorf("unexpected argument %q: to choose experiments, use --only NAME,NAME", fs.Arg(0)))
	}
	if quick && tiny || quick && long || tiny && long {
		errs = append(errs, errors.New("choose one of --tiny, --quick and --long"))
	}
	if o.rounds < 0 || o.timeout < 0 {
		errs = append(errs, fmt.Errorf("--rounds is %d and --timeout %v, want positive values", o.rounds, o.timeout))
	}
	o.sized(quick, tiny, long)
	errs = append(errs, o.choose(only))
	if o.out != "" {
		o.out = filepath.Clean(o.out)
	} else {
		o.out = partialRuns
		if (len(only) == 0 || o.update) && !quick && !tiny {
			o.out = published
		}
	}
	o.named = len(only) > 0
	errs = append(errs, o.checkPublished())
	return o, errors.Join(errs...)
}

func (o *options) sized(quick, tiny, long bool) {
	switch {
	case tiny:
		o.size = frame.Tiny
	case quick:
		o.size = frame.Quick
	case long:
		o.size = frame.Long
	}
}

// checkPublished keeps figures from too little work out of the README.
func (o *options) checkPublished() error {
	if o.out != published || o.render || o.list {
		return nil
	}
	if o.size == frame.Tiny || o.size == frame.Quick {
		return fmt.Errorf("--%s cannot write to %s, which the README shows: choose another directory with --out", o.size, published)
	}
	for _, e := range o.chosen {
		if o.roundsOf(e) < e.Rounds {
			return fmt.Errorf("--rounds is %d, but %s needs %d for the published report: choose another directory with --out", o.rounds, e.Name, e.Rounds)
		}
	}
	return nil
}

func (o *options) choose(only []string) error {
	all := experiments.All()
	if len(only) == 0 {
		o.chosen = all
		return nil
	}
	names := make([]string, len(all))
	for i, e := range all {
		names[i] = e.Name
		if slices.Contains(only, e.Name) {
			o.chosen = append(o.chosen, e)
		}
	}
	for _, name := range only {
		if !slices.Contains(names, name) {
			return fmt.Errorf("--only: no experiment is called %q, want some of %s", name, strings.Join(names, ", "))
		}
	}
	return nil
}
