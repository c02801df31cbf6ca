package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/seambus/seambus/bench/internal/experiments"
)

func TestOnlyPushedCodeIsMeasuredForThePublishedReport(t *testing.T) {
	t.Parallel()
	origin, clone := t.TempDir(), t.TempDir()
	run := func(dir, args string) {
		t.Helper()
		if _, err := git(t.Context(), dir, strings.Fields("-c user.name=a -c user.email=a@example.com -c commit.gpgsign=false "+args)...); err != nil {
			t.Fatalf("git %s: %v", args, err)
		}
	}
	add := func(file string) {
		t.Helper()
		if err := os.WriteFile(filepath.Join(clone, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		run(clone, "add "+file)
	}
	expect := func(want string) {
		t.Helper()
		if err := CheckCommit(t.Context(), clone); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
	run(origin, "init --bare")
	run(clone, "init")
	expect("cannot name the commit")
	add("one.go")
	run(clone, "commit -m one")
	run(clone, "remote add origin "+origin)
	run(clone, "push -u origin HEAD")
	add("page.md")
	expect("")
	add("two.go")
	expect("has changes")
	run(clone, "commit -m two")
	expect("push it")
	run(clone, "push")
	expect("")
}

// The history may be rewritten after the run.
func TestPublishedReportNamesCommitsOfTheHistory(t *testing.T) {
	t.Parallel()
	if shallow, _ := git(t.Context(), root, "rev-parse", "--is-shallow-repository"); shallow != "false" {
		t.Skip("this copy does not have the whole history")
	}
	r, err := Read(filepath.Join(root, "bench/results"), experiments.All())
	if err != nil {
		t.Fatal(err)
	}
	named := []string{r.Machine.Commit}
	for _, result := range r.Results {
		if result.Again != nil {
			named = append(named, result.Again.Commit)
		}
	}
	for _, id := range named {
		if id != unknownCommit && !inHistory(t.Context(), root, id, "HEAD") {
			t.Errorf("the report names commit %s, which is not in the history: measure again, or name the commit that has the same code now", id)
		}
	}
}
