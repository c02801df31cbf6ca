package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/report"
	"github.com/seambus/seambus/bench/internal/stand"
)

// errFailed means that at least one experiment failed. The report says which one and why.
var errFailed = errors.New("not everything was measured")

// bench runs each chosen experiment in its own process. It writes the report even if experiments
// fail. The figures so far are saved after each experiment.
func (o *options) bench(ctx context.Context) error {
	began := time.Now()
	log := logger(o.verbose)
	if err := os.Setenv(stand.RunVariable, strconv.Itoa(os.Getpid())); err != nil {
		return err
	}
	missing, stop := o.services(ctx, log)
	defer stop()
	o.sweep(ctx, missing, log)
	r := &report.Report{Machine: report.Look(ctx), Size: o.size, Began: began, Experiments: o.chosen}
	start := time.Now()
	for i, e := range o.chosen {
		if ctx.Err() != nil {
			r.Results = append(r.Results, frame.Result{Name: e.Name, Error: "interrupted"})
			continue
		}
		frame.Settle(ctx, frame.Of(o.size, 0, time.Second, 3*time.Second, 20*time.Second))
		fmt.Fprintf(os.Stderr, "%s %2d of %d, %s: %s\n", time.Now().Format(time.TimeOnly), i+1, len(o.chosen), e.Name, e.Question)
		result := o.child(ctx, e, o.allowance(i, time.Since(start)), missing)
		r.Results, r.Took = append(r.Results, result), time.Since(began)
		if err := r.Save(o.unfinished()); err != nil {
			log.Warn("figures could not be saved", "error", err)
		}
		if result.Failed() {
			o.sweep(ctx, missing, log) // clean up first, so that leftovers do not slow down the next experiment
		}
	}
	r.Took = time.Since(began)
	out := o.out
	if ctx.Err() != nil {
		out = o.unfinished()
	}
	if err := r.Write(out); err != nil {
		return err
	}
	fmt.Fprintf(os.Stderr, "wrote %s/latest.md after %v\n", out, time.Since(began).Round(time.Second))
	return failures(r)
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
