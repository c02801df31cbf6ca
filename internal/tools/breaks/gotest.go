package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// goTest runs tests, with the break of broken unless that is nil. A failed test or build is not an
// error. The command runs in the package's directory, because that may belong to a nested module.
func (c checker) goTest(ctx context.Context, s suite, tests []string, timeout time.Duration, broken *entry) (*report, error) {
	root, err := filepath.Abs(c.root)
	if err != nil {
		return nil, err
	}
	//nolint:gosec // the arguments come from files of the repository
	cmd := exec.CommandContext(ctx, "go", "test", "-json", "-vet=off", "-count=1",
		fmt.Sprint("-short=", s.short), fmt.Sprint("-failfast=", broken != nil), "-timeout="+timeout.String(), "-run="+runPattern(tests))
	cmd.Dir = filepath.Join(root, s.dir)
	if broken != nil {
		dir, err := os.MkdirTemp("", "seambus-break-")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(dir) //nolint:errcheck // the files are temporary
		flags, err := overlayFlags(ctx, root, dir, broken)
		if err != nil {
			return nil, err
		}
		cmd.Env = append(cmd.Environ(), "GOFLAGS="+flags)
	}
	out, err := cmd.CombinedOutput()
	if exit := new(exec.ExitError); err != nil && !errors.As(err, &exit) {
		return nil, err
	}
	return parseReport(out), ctx.Err()
}

// runPattern returns the value of -run that selects exactly these tests.
func runPattern(tests []string) string {
	patterns := make([]string, len(tests))
	for i, test := range tests {
		patterns[i] = "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
	}
	return strings.Join(patterns, "|")
}

// overlayFlags writes the broken file into dir, and returns the GOFLAGS with which the go command uses
// it. Unlike an argument, GOFLAGS also reaches the programs that a test builds.
func overlayFlags(ctx context.Context, root, dir string, e *entry) (string, error) {
	text, err := e.apply(os.DirFS(root))
	if err != nil {
		return "", err
	}
	replacement, overlay := filepath.Join(dir, "broken"), filepath.Join(dir, "overlay.json")
	mapping, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(root, e.File): replacement}})
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.WriteFile(replacement, text, 0o600), os.WriteFile(overlay, mapping, 0o600)); err != nil {
		return "", err
	}
	flags, err := exec.CommandContext(ctx, "go", "env", "GOFLAGS").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOFLAGS: %w", err)
	}
	return fmt.Sprintf("%s '-overlay=%s'", bytes.TrimSpace(flags), overlay), nil
}

// report is the output of one go test -json.
type report struct{ events []testEvent }

// testEvent is a line of a report; see go doc test2json.
type testEvent struct {
	Time   time.Time `json:"Time"`
	Action string    `json:"Action"`
	Test   string    `json:"Test"`
	Output string    `json:"Output"`
}

func (e testEvent) belongsTo(test string) bool {
	return e.Test == test || strings.HasPrefix(e.Test, test+"/")
}

func parseReport(out []byte) *report {
	var r report
	for line := range bytes.Lines(out) {
		var e testEvent
		if json.Unmarshal(line, &e) != nil { // a message of the go command itself
			e = testEvent{Action: "output", Output: string(line)}
		}
		r.events = append(r.events, e)
	}
	return &r
}

// outcome is what became of a test. It continues a sentence that begins with the test's name.
type outcome string

const (
	passed   outcome = "passes"
	failed   outcome = "fails"
	skipped  outcome = "is skipped (does it need a server, or `level: all`?)"
	hung     outcome = "hangs"
	panicked outcome = "panics or ends its process"
	notBuilt outcome = "does not compile"
	notRun   outcome = "does not run"
)

func (r *report) outcome(test string) outcome {
	has := func(action string) bool {
		return slices.ContainsFunc(r.events, func(e testEvent) bool { return e.Action == action && e.Test == test })
	}
	printed := func(prefix string) bool {
		return slices.ContainsFunc(r.events, func(e testEvent) bool { return strings.HasPrefix(e.Output, prefix) })
	}
	timedOut := printed("panic: test timed out")
	// Package synctest fails a test with this panic if it waits for something that cannot happen.
	deadlocked := printed("panic: deadlock: ")
	switch {
	case slices.ContainsFunc(r.events, func(e testEvent) bool { return e.Action == "build-fail" }):
		return notBuilt
	case !has("run"):
		return notRun
	case has("pass"):
		return passed
	case has("skip"):
		return skipped
	case printed("panic: ") && !timedOut && !deadlocked:
		return panicked
	case slices.ContainsFunc(r.events, func(e testEvent) bool { return e.Action == "fail" && e.belongsTo(test) }):
		return failed // also if another subtest then hangs
	case timedOut:
		return hung
	}
	return panicked
}

// took returns the time from the test's first event to its last. Unlike the time that go test
// prints, this includes parallel subtests.
func (r *report) took(test string) time.Duration {
	own := slices.DeleteFunc(slices.Clone(r.events), func(e testEvent) bool { return !e.belongsTo(test) })
	if len(own) == 0 {
		return 0
	}
	return own[len(own)-1].Time.Sub(own[0].Time)
}

// message matches a panic, and the first line of what t.Error and t.Log print.
var message = regexp.MustCompile(`^(panic: |\s+\w+\.go:\d+: )`)

// firstMessage returns the first message that does not come from a passed or skipped test.
func (r *report) firstMessage() string {
	fine := make(map[string]bool)
	for _, e := range r.events {
		fine[e.Test] = fine[e.Test] || e.Action == "pass" || e.Action == "skip"
	}
	for _, e := range r.events {
		if !fine[e.Test] && message.MatchString(e.Output) {
			return strings.TrimSpace(e.Output)
		}
	}
	return ""
}

// excerpt returns the first lines that the build, the test and its process have printed.
func (r *report) excerpt(test string) string {
	const most = 20
	lines := []string{""}
	for _, e := range r.events {
		relevant := e.Test == "" || e.belongsTo(test)
		if relevant && e.Output != "" && !strings.HasPrefix(e.Output, "=== ") && len(lines) <= most {
			lines = append(lines, strings.TrimRight(e.Output, "\n"))
		}
	}
	return strings.Join(lines, "\n  ")
}
