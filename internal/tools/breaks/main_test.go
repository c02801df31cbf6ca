package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestAllProblemsOfTheListsAreReportedAtOnce(t *testing.T) {
	t.Parallel()
	err := runIn(t, "", map[string]string{
		"a.go":                           "package a\nvar one, two = 1, 1\n",
		"a_test.go":                      "package a\nfunc TestOneMore(t *testing.T) {}\n",
		"internal/systest/breaks/a.yaml": "- {promise: p, tset: TestOne}",
		"internal/systest/breaks/b.yaml": `
- {promise: p, file: a.go, old: three, new: four, package: ., test: TestOne/sub}
- {promise: p, file: a.go, old: "1", new: "2", level: soak, accept: all}
- {promise: p, file: a.go, old: one, new: one}
- {promise: p, file: a.go, old: "a\nvar", new: b}
- {promise: p, file: a_test.go, old: One, new: Two}
- {promise: p, file: b.go, old: one, new: two}`,
	})
	wantAll(t, err, "field tset not found", "test is missing", `a.go does not have "three"`, "does not have TestOne:",
		`a.go has "1" 2 times`, `level is "soak"`, `accept is "all"`, `both "one"`, "line break", "a_test.go is a test", "open b.go")
}

func TestPatternThatSelectsNothingIsAnError(t *testing.T) {
	t.Parallel()
	wantAll(t, runIn(t, "typo", map[string]string{"internal/systest/breaks/a.yaml": "- {promise: p}"}), `matches "typo"`)
}

func TestOnlyAFailureOfTheNamedTestCounts(t *testing.T) {
	t.Parallel()
	var (
		run     = testEvent{Action: "run", Test: "TestA"}
		fail    = testEvent{Action: "fail", Test: "TestA"}
		timeout = testEvent{Output: "panic: test timed out after 30s\n"}
		crash   = testEvent{Output: "panic: runtime error: index out of range\n"}
	)
	for name, c := range map[string]struct {
		events []testEvent
		accept string
		want   outcome // empty if the break counts as noticed
	}{
		"failure":                  {events: []testEvent{run, fail}},
		"subtest fails, one hangs": {events: []testEvent{run, {Action: "fail", Test: "TestA/b"}, timeout}},
		"deadlock in a bubble":     {events: []testEvent{run, fail, {Output: "panic: deadlock: all goroutines in bubble are blocked\n"}}},
		"accepted hang":            {events: []testEvent{run, timeout}, accept: acceptHang},
		"accepted panic":           {events: []testEvent{run, fail, crash}, accept: acceptPanic},
		"hang":                     {events: []testEvent{run, timeout}, accept: acceptPanic, want: hung},
		"panic":                    {events: []testEvent{run, fail, crash}, accept: acceptHang, want: panicked},
		"exit":                     {events: []testEvent{run, {Action: "fail"}}, want: panicked},
		"only the package fails":   {events: []testEvent{run, {Action: "pass", Test: "TestA"}, {Action: "fail"}}, want: passed},
		"another test fails":       {events: []testEvent{run, {Action: "fail", Test: "TestAB"}, timeout}, want: hung},
		"skip":                     {events: []testEvent{run, {Action: "skip", Test: "TestA"}}, want: skipped},
		"panic before the test":    {events: []testEvent{crash, {Action: "fail"}}, accept: acceptPanic, want: notRun},
		"error of the compiler":    {events: []testEvent{{Action: "build-fail"}, {Action: "fail"}}, want: notBuilt},
	} {
		err := entry{Test: "TestA", Accept: c.accept}.judge(&report{c.events})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), string(c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// The tests are in a nested module, and the broken line is in the outer one.
func TestBreaksReachTestsAndTheProgramsThatTheyBuild(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	const change = "file: a.go, old: '= 1', package: nested"
	err := runIn(t, "", map[string]string{
		"go.mod":             "module a\ngo 1.26\n",
		"a.go":               "package a\nvar One = 1\n",
		"nested/go.mod":      "module a/nested\ngo 1.26\nrequire a v0.0.0\nreplace a => ..\n",
		"nested/cmd/main.go": "package main\nimport \"a\"\nfunc main() { print(a.One) }\n",
		"nested/a_test.go": `package nested
import ("a"; "os/exec"; "testing")
func TestOne(t *testing.T) { t.Run("is one", func(t *testing.T) { if a.One != 1 { t.Fail() } }) }
func TestProgram(t *testing.T) { if out, _ := exec.Command("go", "run", "./cmd").CombinedOutput(); string(out) != "1" { t.Fail() } }
func TestIndex(t *testing.T) { _ = make([]int, 2)[a.One] }
func TestNothing(t *testing.T) {}
func TestAlwaysFails(t *testing.T) { t.Fail() }
func TestLong(t *testing.T) { if testing.Short() { t.Skip() }; TestOne(t) }
`,
		"internal/systest/breaks/a.yaml": strings.ReplaceAll(`
- {promise: good, CHANGE, new: = 2, test: TestOne/is one}
- {promise: good, CHANGE, new: = 2, test: TestProgram}
- {promise: good, CHANGE, new: = 2, test: TestLong, level: all}
- {promise: bad, CHANGE, new: = 2, test: TestLong}
- {promise: bad, CHANGE, new: = 2, test: TestIndex}
- {promise: bad, CHANGE, new: = 2, test: TestNothing}
- {promise: bad, CHANGE, new: = 2, test: TestAlwaysFails}
- {promise: bad, CHANGE, new: = 2, test: TestOne/is two}
- {promise: bad, CHANGE, new: = two, test: TestOne}`, "CHANGE", change),
	})
	wantAll(t, err, "without the break, TestLong is skipped", "with the break, TestIndex panics", "with the break, TestNothing passes",
		"without the break, TestAlwaysFails fails", "without the break, TestOne/is_two does not run",
		"with the break, TestOne does not compile", "undefined: two")
	if strings.Contains(fmt.Sprint(err), `"good"`) {
		t.Errorf("a break that its test notices is a problem:\n%v", err)
	}
}

// Without its break, each of two tests ends only after the other one has begun.
func TestPackagesAreCheckedAtTheSameTime(t *testing.T) {
	testlevel.All(t)
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for range 2 {
			if conn, err := listener.Accept(); err == nil {
				defer conn.Close()
			}
		}
	}()
	test := fmt.Sprintf(`package p
import ("a"; "io"; "net"; "testing")
func TestOne(t *testing.T) {
	if a.One != 1 { t.Fatal() }
	conn, err := net.Dial("tcp", %q)
	if err != nil { t.Fatal(err) }
	io.ReadAll(conn)
}`, listener.Addr())
	err = runIn(t, "", map[string]string{
		"go.mod": "module a\ngo 1.26\n", "a.go": "package a\nvar One = 1\n", "b/p_test.go": test, "c/p_test.go": test,
		"internal/systest/breaks/a.yaml": `
- {promise: p, file: a.go, old: = 1, new: = 2, package: b, test: TestOne}
- {promise: p, file: a.go, old: = 1, new: = 2, package: c, test: TestOne}`,
	})
	if err != nil {
		t.Error(err)
	}
}

// runIn runs the command in a new repository with these files.
func runIn(t *testing.T, pattern string, files map[string]string) error {
	t.Helper()
	repo, root := fstest.MapFS{}, t.TempDir()
	for name, text := range files {
		repo[name] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(root, repo); err != nil {
		t.Fatal(err)
	}
	return checker{root: root, parallel: 2, grace: 10 * time.Minute, out: log.New(io.Discard, "", 0)}.run(t.Context(), pattern)
}

func wantAll(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(err), part) {
			t.Errorf("the error does not have %q:\n%v", part, err)
		}
	}
}
