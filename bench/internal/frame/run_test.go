package frame_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/bench/internal/frame"
)

func plan(rounds int) frame.Plan {
	return frame.Plan{Size: frame.Tiny, Rounds: rounds, Log: slog.New(slog.DiscardHandler)}
}

// experiment returns an experiment whose sides append their name to ran.
func experiment(ran *[]string, cases ...string) frame.Experiment {
	side := func(name string) frame.Side {
		return frame.Side{Name: name, Run: func(context.Context) (frame.Sample, error) {
			*ran = append(*ran, name)
			return frame.Sample{frame.Rate: float64(len(*ran))}, nil
		}}
	}
	return frame.Experiment{Name: "x", Metric: frame.Rate, Cases: func(frame.Size) (all []frame.Case) {
		for _, name := range cases {
			all = append(all, frame.Case{Name: name, Sides: []frame.Side{side("A"), side("B")}})
		}
		return all
	}}
}

func TestSidesRunAlternately(t *testing.T) {
	t.Parallel()
	var ran []string
	r := experiment(&ran, "one").Run(t.Context(), plan(3))
	if want := []string{"A", "B", "B", "A", "A", "B"}; !slices.Equal(ran, want) {
		t.Errorf("ran %v, want %v", ran, want)
	}
	b, _ := r.Cases[0].Side("B")
	if s := b.Of(frame.Rate); s != (frame.Spread{Median: 3, Min: 2, Max: 6, N: 3}) {
		t.Errorf("the spread of B is %+v", s)
	}
	if s := b.Ratio(&r.Cases[0].Sides[0], frame.Rate); s != (frame.Spread{Median: 0.75, Min: 0.75, Max: 2, N: 3}) {
		t.Errorf("want the ratio of the medians 3 and 4, with the range of the rounds: %+v", s)
	}
}

// A failed case is reported with its name, and the later cases still run.
func TestOtherCasesRunAfterAFailure(t *testing.T) {
	t.Parallel()
	var ran []string
	e := experiment(&ran, "fails", "panics", "has no server", "cannot be prepared", "works")
	inner := e.Cases
	e.Cases = func(size frame.Size) []frame.Case {
		all := inner(size)
		all[0].Sides[1].Run = func(context.Context) (frame.Sample, error) { return nil, errors.New("3 of 4 events seen") }
		all[1].Sides[1].Run = func(context.Context) (frame.Sample, error) { panic("oh") }
		all[2].Needs = []string{frame.Kafka}
		all[3].Prepare = func(context.Context) (func(), error) { return nil, errors.New("no table") }
		return all
	}
	p := plan(2)
	p.Missing = map[string]string{frame.Kafka: "no Java"}
	saved := 0
	p.Save = func(r frame.Result) { saved = len(r.Cases) }
	r := e.Run(t.Context(), p)
	for i, want := range []string{"B, round 1: 3 of 4 events seen", "panic: oh", "kafka is unavailable: no Java", "prepare: no table", ""} {
		if got := r.Cases[i].Error; !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: error %q, want %q", r.Cases[i].Name, got, want)
		}
	}
	if !r.Failed() || saved != 5 || len(r.Cases[4].Sides[0].Samples) != 2 {
		t.Errorf("failed %v, %d cases saved, the last with %+v", r.Failed(), saved, r.Cases[4])
	}
}
