package frame

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"time"
)

// Plan says how an experiment is run.
type Plan struct {
	Size   Size
	Rounds int
	// Missing holds the services that are unavailable, with the reason.
	Missing map[string]string
	Log     *slog.Logger
	// Save is called with the result after each case.
	Save func(Result)
}

// Run runs all cases of the experiment, one after the other. In each round of a case every side
// runs once, and the order is reversed after each round. Errors are part of the result.
func (e Experiment) Run(ctx context.Context, p Plan) Result {
	began := time.Now()
	r := Result{Name: e.Name}
	for _, c := range e.Cases(p.Size) {
		r.Cases = append(r.Cases, p.one(ctx, e, c))
		r.Took = time.Since(began)
		if p.Save != nil {
			p.Save(r)
		}
	}
	return r
}

func (p Plan) one(ctx context.Context, e Experiment, c Case) (r CaseResult) {
	r = CaseResult{Name: c.Name}
	for _, s := range c.Sides {
		r.Sides = append(r.Sides, SideResult{Name: s.Name, Samples: []Sample{}})
	}
	err := ctx.Err()
	for _, service := range slices.Concat(e.Needs, c.Needs) {
		if why := p.Missing[service]; why != "" {
			err = fmt.Errorf("%s is unavailable: %s", service, why)
		}
	}
	if err == nil {
		err = p.rounds(ctx, e.Name, c, &r)
	}
	if err != nil {
		r.Error = err.Error()
		p.Log.Error("case failed", "experiment", e.Name, "case", c.Name, "error", err)
	}
	return r
}

func (p Plan) rounds(ctx context.Context, name string, c Case, r *CaseResult) error {
	if c.Prepare != nil {
		undo, err := withRecover(func() (func(), error) { return c.Prepare(ctx) })
		if err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
		defer undo()
	}
	if c.Once {
		p.Rounds = 1
	}
	for round := range p.Rounds {
		for i := range c.Sides {
			if round%2 == 1 {
				i = len(c.Sides) - 1 - i // A B, B A, A B: so no side always benefits from warm caches
			}
			side := c.Sides[i]
			sample, err := withRecover(func() (sample Sample, err error) {
				pprof.Do(ctx, pprof.Labels("case", c.Name, "side", side.Name), func(ctx context.Context) { sample, err = side.Run(ctx) })
				return sample, err
			})
			if err != nil {
				return fmt.Errorf("%s, round %d: %w", side.Name, round+1, err)
			}
			r.Sides[i].Samples = append(r.Sides[i].Samples, sample)
			p.Log.Info("measured", "experiment", name, "case", c.Name, "side", side.Name, "round", round+1, "sample", sample)
		}
	}
	return nil
}

// withRecover turns a panic into an error, so that the other experiments still run.
func withRecover[T any](do func() (T, error)) (result T, err error) {
	defer func() {
		if v := recover(); v != nil {
			err = errors.Join(err, fmt.Errorf("panic: %v\n%s", v, debug.Stack()))
		}
	}()
	return do()
}
