package main

import (
	"strings"
	"testing"
)

func memoryOnly() ([]column, []row, map[string][]string) {
	return []column{{"memory", "transport/memory", "TestConformance", "default", nil}},
		[]row{{promise: "bytes arrive"}, {promise: "Watermill's suite", test: "TestWatermillSuite"}},
		map[string][]string{
			"TestConformance":    {"transport/other/conformance_test.go", "transport/memory/conformance_test.go"},
			"TestWatermillSuite": {"transport/memory/pubsub_test.go"},
		}
}

func read(t *testing.T, lines ...string) results {
	t.Helper()
	res := make(results)
	text := strings.ReplaceAll(strings.Join(lines, "\n"), `{"Action"`, `{"Package":"`+module+`transport/memory","Action"`)
	if err := res.read(strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
	return res
}

const (
	passed  = `{"Action":"pass","Test":"TestConformance/bytes_arrive"}`
	suite   = `{"Action":"pass","Test":"TestWatermillSuite/default"}`
	skipped = `{"Action":"skip","Test":"TestConformance/bytes_arrive"}`
)

func TestTableLinksEachTransportToItsTests(t *testing.T) {
	t.Parallel()
	columns, promises, tests := memoryOnly()
	table, err := render(columns, promises, read(t, passed, suite), tests)
	if err != nil {
		t.Fatal(err)
	}
	want := "| transport | tests |\n|---|---|\n" +
		"| memory | [`TestConformance`](../../transport/memory/conformance_test.go), [`TestWatermillSuite`](../../transport/memory/pubsub_test.go) |\n" +
		"\n| promise | passes on |\n|---|---|\n| bytes arrive | all |\n| Watermill's suite | all |\n"
	if table != want {
		t.Errorf("got\n%swant\n%s", table, want)
	}
}

func TestSkippedCapabilityIsNamed(t *testing.T) {
	t.Parallel()
	columns, promises, tests := memoryOnly()
	output := `{"Action":"output","Test":"TestConformance/bytes_arrive","Output":"capability \"bytes\" is not declared\n"}`
	table, err := render(columns, promises, read(t, output, skipped, suite), tests)
	if err != nil || !strings.Contains(table, "| bytes arrive | all except memory (no capability `bytes`) |") {
		t.Errorf("got %v\n%s", err, table)
	}
}

func TestPromiseThatIsNotKeptSaysWhatHappensInstead(t *testing.T) {
	t.Parallel()
	columns, promises, tests := memoryOnly()
	output := `{"Action":"output","Test":"TestConformance/bytes_arrive","Output":"harness.go:1: not kept: only JSON\n"}`
	table, err := render(columns, promises, read(t, output, skipped, suite), tests)
	if err != nil || !strings.Contains(table, "| bytes arrive | all except memory (**differs:** only JSON) |") {
		t.Errorf("got %v\n%s", err, table)
	}
}

func TestPromiseWithoutAPassingTestIsAnError(t *testing.T) {
	t.Parallel()
	columns, promises, tests := memoryOnly()
	for name, tc := range map[string]struct {
		res   results
		tests map[string][]string
		says  string
	}{
		"test fails":                  {read(t, strings.Replace(passed, "pass", "fail", 1), suite), tests, "bytes_arrive failed"},
		"test deleted":                {read(t, suite), tests, "TestConformance/bytes_arrive is missing"},
		"other test deleted":          {read(t, passed), tests, "TestWatermillSuite/default is missing"},
		"skipped for no capability":   {read(t, skipped, suite), tests, "not because of a capability"},
		"never ended":                 {read(t, strings.Replace(passed, "pass", "run", 1), suite), tests, "is missing"},
		"a test of another package's": {read(t, passed, suite), map[string][]string{"TestConformance": {"bus/a_test.go"}}, "no file of transport/memory"},
		"no test was run":             {results{}, tests, "is missing"},
	} {
		if _, err := render(columns, promises, tc.res, tc.tests); err == nil || !strings.Contains(err.Error(), tc.says) {
			t.Errorf("%s: got %v, want an error that says %q", name, err, tc.says)
		}
	}
}

func TestErrorContainsTheOutputOfFailedSubtests(t *testing.T) {
	t.Parallel()
	columns, promises, tests := memoryOnly()
	res := read(t, passed,
		`{"Action":"output","Test":"TestWatermillSuite/default/close","Output":"deadline exceeded\n"}`,
		`{"Action":"fail","Test":"TestWatermillSuite/default/close"}`,
		`{"Action":"output","Test":"TestWatermillSuite/default/order","Output":"all is well\n"}`,
		`{"Action":"pass","Test":"TestWatermillSuite/default/order"}`,
		`{"Action":"fail","Test":"TestWatermillSuite/default"}`)
	_, err := render(columns, promises, res, tests)
	if err == nil || !strings.Contains(err.Error(), "deadline exceeded") || strings.Contains(err.Error(), "all is well") {
		t.Errorf("got %v, want only the output of the failed subtest", err)
	}
}

func TestOnlyTheTextBetweenTheMarkersIsReplaced(t *testing.T) {
	t.Parallel()
	got, err := replace([]byte("before\n"+begin+"old\n"+end+"after\n"), "new\n")
	if err != nil || string(got) != "before\n"+begin+"new\n"+end+"after\n" {
		t.Errorf("got %v %q", err, got)
	}
	if _, err := replace([]byte("no markers"), "new\n"); err == nil {
		t.Error("a page without markers was accepted")
	}
}

func TestPageWithAnUnknownTestIsRefused(t *testing.T) {
	t.Parallel()
	_, _, tests := memoryOnly()
	if err := checkNames([]byte("see `TestConformance/x` and `TestWatermillSuite`"), tests); err != nil {
		t.Error(err)
	}
	if err := checkNames([]byte("see `TestGone`"), tests); err == nil || !strings.Contains(err.Error(), "TestGone") {
		t.Errorf("got %v", err)
	}
}

func TestFindTestsFindsThisOne(t *testing.T) {
	t.Parallel()
	tests, err := findTests(".")
	if err != nil || len(tests["TestFindTestsFindsThisOne"]) != 1 {
		t.Errorf("found %v, %v", tests, err)
	}
}
