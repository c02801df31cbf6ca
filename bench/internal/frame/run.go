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
	// Budget is the time after which no more rounds begin. Zero means no limit. Least is the number
	// of rounds that begin in any case.
	Budget time.Duration
	Least  int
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
	cases := e.Cases(p.Size)
	r := Result{Name: e.Name}
	for i, c := range cases {
		// The remaining time is divided among the remaining cases.
		left := time.Duration(0)
		if p.Budget > 0 {
			left = max((p.Budget-time.Since(began))/time.Duration(len(cases)-i), time.Nanosecond)
		}
		r.Cases = append(r.Cases, p.one(ctx, e, c, left))
		r.Took = time.Since(began)
		if p.Save != nil {
			p.Save(r)
		}
	}
	return r
}

func (p Plan) one(ctx context.Context, e Experiment, c Case, budget time.Duration) (r CaseResult) {
	r = CaseResult{Name: c.Name, X: c.X}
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
		err = p.rounds(ctx, e.Name, c, &r, budget)
	}
	if err != nil {
		r.Error = err.Error()
		p.Log.Error("case failed", "experiment", e.Name, "case", c.Name, "error", err)
	}
	return r
}

func (p Plan) rounds(ctx context.Context, name string, c Case, r *CaseResult, budget time.Duration) error {
	began := time.Now()
	if c.Prepare != nil {
		undo, err := withRecover(func() (func(), error) { return c.Prepare(ctx) })
		if err != nil {
			return fmt.Errorf("prepare: %w", err)
		}
		defer undo()
	}
	first := time.Now()
	for round := range p.Rounds {
		if round >= max(p.Least, 1) && budget > 0 && time.Since(began)+time.Since(first)/time.Duration(round) > budget {
			return nil
		}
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
