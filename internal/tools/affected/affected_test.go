package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestAChangeSelectsThePackagesThatItCanAffect(t *testing.T) {
	packages := []pkg{
		{ImportPath: module, Dir: ".", Imports: []string{module + "/bus"}},
		{ImportPath: module + "/bus", Dir: "bus", Imports: []string{module + "/inbox"}},
		{ImportPath: module + "/inbox", Dir: "inbox", EmbedFiles: []string{"schema/1.sql"}},
		{ImportPath: module + "/kafka", Dir: "kafka", XTestImports: []string{module + "/bus"}, paths: pathsIn([]byte(`read("../docs/reference/kafka.md")`))},
		{ImportPath: module + "/kafka/iam", Dir: "kafka/iam", Imports: []string{module + "/kafka", module + "/deleted"}},
		{ImportPath: module + "/internal/systest/stops", Dir: "internal/systest/stops", paths: pathsIn([]byte(`const manual = root + "/docs/operations"`))},
	}
	for file, want := range map[string]string{
		"inbox/claim.go":            ". bus inbox kafka", // only the tests of kafka import bus, so iam is the same
		"inbox/schema/2.sql":        ". bus inbox kafka",
		"inbox/claim_test.go":       "inbox",
		"inbox/testdata/old/a.go":   "inbox",
		"kafka/iam/login.go":        "kafka/iam",
		"kafka/member.go":           "kafka kafka/iam",
		"deleted/a.go":              "kafka/iam",
		"internal/systest/go.sum":   "internal/systest/stops",
		"stop.go":                   ".",
		"docs/reference/kafka.md":   "kafka",
		"docs/operations/a page.md": "internal/systest/stops",
		"CHANGELOG.md":              "",
		"bench/go.mod":              "",
		"internal/systest/go.mod":   "internal/systest/stops",
		"go.mod":                    ". bus inbox internal/systest/stops kafka kafka/iam",
	} {
		if got := strings.Join(affected(packages, []string{file}), " "); got != want {
			t.Errorf("%s affects %q, want %q", file, got, want)
		}
	}
}

func TestChecksOfAllFilesRunAfterEachChangeButNotWithoutOne(t *testing.T) {
	packages := []pkg{{ImportPath: module + "/checks", Dir: readAllFiles[0]}}
	if got := affected(packages, []string{"CHANGELOG.md"}); len(got) != 1 {
		t.Errorf("a change affects %q, want the checks", got)
	}
	if got := affected(packages, nil); len(got) != 0 {
		t.Errorf("no change affects %q", got)
	}
}

func TestBothModulesOfThisRepositoryAreRead(t *testing.T) {
	testlevel.Nightly(t)
	t.Chdir("../../..")
	var out strings.Builder
	if err := run(t.Context(), strings.NewReader("inbox/inbox.go\n"), &out); err != nil {
		t.Fatal(err)
	}
	got := strings.Fields(out.String())
	for _, want := range append([]string{".", "inbox", "internal/systest/simulation"}, readAllFiles...) {
		if !slices.Contains(got, want) {
			t.Errorf("a change in inbox does not affect %s: %q", want, got)
		}
	}
	if slices.Contains(got, "partition") {
		t.Error("a change in inbox affects partition, which does not import it")
	}
}
