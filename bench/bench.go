package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/seambus/seambus/bench/internal/experiments"
	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/report"
	"github.com/seambus/seambus/bench/internal/stand"
)

// errFailed means that at least one experiment failed. The report says which one and why.
var errFailed = errors.New("not everything was measured")

// bench runs each chosen experiment in its own process. It writes the report after each step, so
// an interrupt loses only the running step.
func (o *options) bench(ctx context.Context) error {
	began := time.Now()
	log := logger(o.verbose)
	if err := os.Setenv(stand.RunVariable, strconv.Itoa(os.Getpid())); err != nil {
		return err
	}
	if o.out == published {
		if err := report.CheckCommit(ctx, "."); err != nil {
			return fmt.Errorf("the published report must name its code, but %w, or choose another directory with --out", err)
		}
	}
	r, err := o.report(began)
	if err != nil {
		return err
	}
	missing, stop := o.services(ctx, log)
	defer stop()
	o.sweep(ctx, missing, log)
	frame.Settle(ctx, frame.Of(o.size, 0, 5*time.Second, time.Minute)) // servers that have just started are busy
	machine := report.Look(ctx, frame.Of(o.size, 0, 2*time.Second, 2*time.Second))
	if o.update {
		r.Machine.Add(machine)
	} else {
		r.Machine = machine
	}
	for _, step := range steps(o.chosen) {
		frame.Settle(ctx, frame.Of(o.size, 0, time.Second, 3*time.Second, 20*time.Second))
		results := o.runStep(ctx, step, missing)
		if ctx.Err() != nil {
			return fmt.Errorf("interrupted in %s; %s/latest.md has the finished experiments, and --update measures the missing ones", step[0].Name, o.out)
		}
		failed := false
		for _, result := range results {
			if o.update {
				result.Again = &frame.Origin{Commit: machine.Commit, Began: began, Busy: machine.Busy}
			} else {
				r.Took = time.Since(began)
			}
			r.Put(result)
			failed = failed || result.Failed()
		}
		if err = o.write(r); err != nil {
			log.Warn("report could not be written", "error", err)
		}
		if failed {
			o.sweep(ctx, missing, log) // clean up first, so that leftovers do not slow down the next experiment
		}
	}
	fmt.Fprintf(os.Stderr, "%s/latest.md: %d experiments in %v\n", o.out, len(o.chosen), time.Since(began).Round(time.Second))
	return errors.Join(err, failures(r))
}

// runStep runs the first experiment, and meanwhile the steps of the others.
func (o *options) runStep(ctx context.Context, step []frame.Experiment, missing map[string]string) []frame.Result {
	e := step[0]
	place := slices.IndexFunc(o.chosen, func(c frame.Experiment) bool { return c.Name == e.Name })
	fmt.Fprintf(os.Stderr, "%s %2d of %d, %s: %s\n", time.Now().Format(time.TimeOnly), place+1, len(o.chosen), e.Name, e.Question)
	first := make(chan frame.Result, 1)
	go func() { first <- o.child(ctx, e, missing) }()
	var others []frame.Result
	for _, inner := range steps(step[1:]) {
		others = append(others, o.runStep(ctx, inner, missing)...)
	}
	return slices.Insert(others, 0, <-first)
}

// report returns the report that gets the results. With --update it is the stored one, and without
// --only the experiments that it lacks are chosen.
func (o *options) report(began time.Time) (*report.Report, error) {
	if !o.update {
		return &report.Report{Size: o.size, Began: began, Experiments: o.chosen}, nil
	}
	r, err := report.Read(o.out, experiments.All())
	if err != nil {
		return nil, fmt.Errorf("--update needs an earlier report: %w", err)
	}
	if r.Size != o.size {
		return nil, fmt.Errorf("--update: the report in %s has the size %s, and this run %s: use the same size", o.out, r.Size, o.size)
	}
	if !o.named {
		o.chosen = r.Lacks()
	}
	return r, nil
}

// write writes the report. The figures of the published one also go into the pages.
func (o *options) write(r *report.Report) error {
	if err := r.Write(o.out); err != nil || o.out != published {
		return err
	}
	return r.WritePages("..")
}

// sweep removes schemas and topics that killed experiments have left on the servers.
func (o *options) sweep(ctx context.Context, missing map[string]string, log *slog.Logger) {
	for _, service := range []string{frame.Postgres, frame.MariaDB, frame.Kafka} {
		if missing[service] != "" || !o.needs(service) {
			continue
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		if err := stand.Sweep(ctx, service); err != nil {
			log.Warn("leftovers could not be removed", "service", service, "error", err)
		}
		cancel()
	}
}

func failures(r *report.Report) error {
	var errs []error
	for _, result := range r.Results {
		if result.Error != "" {
			errs = append(errs, fmt.Errorf("%s: %s", result.Name, result.Error))
		}
		for _, c := range result.Cases {
			if c.Error != "" {
				errs = append(errs, fmt.Errorf("%s, %s: %s", result.Name, c.Name, c.Error))
			}
		}
	}
	if len(errs) == 0 {
		return nil
	}
	return errors.Join(append(errs, errFailed)...)
}
