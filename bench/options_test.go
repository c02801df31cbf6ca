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

func TestOnlyACompleteRunOrAnUpdateChangesThePublishedReport(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"": published, "--long": published, "--render": published, "--update": published, "--update --only backlog": published,
		"--quick": partialRuns, "--tiny": partialRuns, "--only backlog": partialRuns, "--only backlog --out mine": "mine",
	} {
		if o := parsed(t, args); o.out != want {
			t.Errorf("%q writes to %s, want %s", args, o.out, want)
		}
	}
}

func TestPublishedReportRefusesTooLittleWork(t *testing.T) {
	t.Parallel()
	for _, args := range []string{"--rounds 8", "--update --only wholepath --rounds 3", "--tiny --out results/", "--quick --out results"} {
		if _, err := parse(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), "choose another directory") {
			t.Errorf("%q: error %v", args, err)
		}
	}
}

// README.md promises at most 40 minutes on fast cores, with the build and the start of the servers.
func TestFullRunKeepsItsTime(t *testing.T) {
	t.Parallel()
	if sum := planned(parsed(t, "").chosen); sum > 34*time.Minute {
		t.Errorf("the experiments are planned for %v", sum)
	}
}

// Without the two others, "ordinary-delay" would measure times while the log is filled.
func TestExperimentsShareAStepOnlyIfAllOfItAreChosen(t *testing.T) {
	t.Parallel()
	for only, want := range map[string]int{
		"idle-trips,ordinary-idle,watch-idle,snapshot,ordinary-delay": 1, "idle-trips,ordinary-delay": 2,
		"ordinary-idle,watch-idle,snapshot,ordinary-delay": 1, "ordinary-idle,ordinary-delay": 2, "ordinary-idle": 1, "replicas,wholepath": 2,
	} {
		if got := len(steps(parsed(t, "--only "+only).chosen)); got != want {
			t.Errorf("%s: %d steps, want %d", only, got, want)
		}
	}
}
