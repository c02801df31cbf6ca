package main

import (
	"strings"
	"testing"
	"time"
)

func parsed(t *testing.T, args string) *options {
	t.Helper()
	o, err := parse(strings.Fields(args))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestOnlyACompleteRunReplacesThePublishedReport(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"": published, "--long": published, "--render": published,
		"--quick": partialRuns, "--tiny": partialRuns, "--only chain": partialRuns, "--only chain --out mine": "mine",
	} {
		if o := parsed(t, args); o.out != want || o.unfinished() == published {
			t.Errorf("%q writes to %s, and to %s if it is interrupted; want %s", args, o.out, o.unfinished(), want)
		}
	}
}

func TestFullRunKeepsItsTime(t *testing.T) {
	t.Parallel()
	o := parsed(t, "")
	if sum := planned(o.chosen); sum > 19*time.Minute {
		t.Errorf("the experiments are planned for %v", sum)
	}
	first := o.chosen[0]
	if a := o.allowance(0, 0); a.budget != first.Time || a.least != first.Least {
		t.Errorf("on time, %s gets %+v", first.Name, a)
	}
	if a := o.allowance(1, time.Hour); a.least != 1 || a.budget <= 0 || a.budget > time.Second {
		t.Errorf("an hour late, the next experiment gets %+v", a)
	}
	if a := parsed(t, "--only steady --rounds 3").allowance(0, 0); a.most != 1 {
		t.Errorf("the steady run gets %+v", a)
	}
}
