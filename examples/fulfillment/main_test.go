package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"go.uber.org/goleak"

	"github.com/seambus/seambus/examples/fulfillment/chaos"
	"github.com/seambus/seambus/examples/fulfillment/monolith"
	"github.com/seambus/seambus/examples/fulfillment/report"
	"github.com/seambus/seambus/examples/internal/sqlitefile"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// TestMain runs the program itself if a test started this binary as a subprocess.
func TestMain(m *testing.M) {
	if args, ok := os.LookupEnv("FULFILLMENT_ARGS"); ok {
		os.Args = append(os.Args[:1], strings.Fields(args)...)
		main()
	}
	// The AWS SDK keeps its connections for a minute and a half, and has no way to close them.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("net/http.(*persistConn).readLoop"), goleak.IgnoreAnyFunction("net/http.(*persistConn).writeLoop"))
}

// command runs the program in this process and returns its exit status and output.
func command(t *testing.T, args ...string) (status int, r report.Report, stdout, stderr string) {
	t.Helper()
	errFile, err := os.CreateTemp(t.TempDir(), "stderr")
	if err != nil {
		t.Fatal(err)
	}
	defer errFile.Close()
	var out bytes.Buffer
	status = run(t.Context(), args, &out, errFile)
	text, err := os.ReadFile(errFile.Name())
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(out.Bytes(), &r); err != nil && strings.Contains(strings.Join(args, " "), "--json") && status != exitUsage {
		t.Fatalf("standard output is not one JSON object: %v\n%s", err, out.String())
	}
	return status, r, out.String(), string(text)
}

func TestChaosChangesNothing(t *testing.T) {
	t.Parallel()
	status, calm, _, stderr := command(t, "--orders", "150", "--seed", "5", "--chaos=false", "--json")
	if status != exitHeld || calm.Lost+calm.OrderViolations+calm.Duplicates+calm.Stale+calm.DeadLetters != 0 ||
		calm.Orders != 150 || calm.Applied != calm.Recorded || calm.Published != calm.Recorded {
		t.Fatalf("without chaos: status %d, %+v\n%s", status, calm, stderr)
	}
	status, wild, _, stderr := command(t, "--orders", "150", "--seed", "5", "--json")
	if status != exitHeld || wild.StateSHA256 != calm.StateSHA256 || wild.Lost+wild.OrderViolations != 0 || wild.Recorded != calm.Recorded {
		t.Fatalf("with chaos: status %d, %+v, want the state %s\n%s", status, wild, calm.StateSHA256, stderr)
	}
	for _, k := range chaos.Kinds() {
		if wild.Chaos[k] == 0 {
			t.Errorf("chaos.%s never happened", k)
		}
	}
	if wild.Duplicates == 0 || wild.Stale == 0 || wild.ContractBreaks == 0 {
		t.Errorf("chaos left no trace: %+v", wild)
	}
}

func writeInput(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "input.jsonl")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestInvalidLinesBecomeDeadLettersAndTheOthersAreProcessed(t *testing.T) {
	t.Parallel()
	input := writeInput(t,
		"\ufeff"+`{"eventId":"a1","orderId":1,"status":"preparing","version":1,"occurredAt":"2026-01-01T00:00:00Z"}`,
		`not json`,
		`{"orderId":2,"status":"ready"}`,
		`{"eventId":"a2","orderId":1,"status":"vanished","version":2}`,
		`{"eventId":"`+strings.Repeat("x", 300)+`","orderId":1,"status":"ready","version":3}`,
		strings.Repeat("y", 5_000_000),
		``, " \t\r",
		`{"eventId":"a3","orderId":1,"status":"ready","version":4}`)
	keep := t.TempDir()
	status, r, _, stderr := command(t, "--input", input, "--json", "--keep", keep)
	if status != exitHeld || r.Recorded != 3 || r.Applied != 2 || r.ContractBreaks != 5 || r.DeadLetters != 5 || r.Orders != 1 || len(r.Chaos) != 0 {
		t.Errorf("status %d, %+v", status, r)
	}
	for _, want := range []string{
		"input.jsonl:2: not an order event: invalid character", "input.jsonl:3: not an order event: eventId, version missing",
		`input.jsonl:4, but the service will refuse it: status is "vanished"`,
		"input.jsonl:5: ", "id has 300 bytes", "input.jsonl:6: not an order event: the line has 5000000 bytes",
	} {
		if !strings.Contains(stderr, want) {
			t.Errorf("standard error lacks %q:\n%.2000s", want, stderr)
		}
	}
	db, closeDB, err := sqlitefile.Open(filepath.Join(keep, "monolith.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer closeDB()
	var size int
	if err := db.QueryRow(`SELECT length(payload) FROM seambus_parked WHERE event_id = 'input.jsonl:6'`).Scan(&size); err != nil || size != 5_000_000 {
		t.Errorf("the raw bytes kept are %d, %v", size, err)
	}
}

func TestRunThatAppliesNothingIsNotASuccess(t *testing.T) {
	t.Parallel()
	const valid = `{"eventId":"a1","orderId":1,"status":"preparing","version":1}`
	const unknownStatus = `{"eventId":"b1","orderId":2,"status":"vanished","version":1}`
	keep := t.TempDir()
	for _, tc := range []struct {
		name, line string
		status     int
		says       string
	}{
		{"the monolith refuses the line", "not json", exitUsage, "NOT CHECKED: every line of the input was refused"},
		{"the service refuses the line", unknownStatus, exitUsage, "NOT CHECKED: every line of the input was refused"},
		{"the line is valid", valid, exitHeld, "every promise was kept"},
		{"only an earlier run has applied an event", "not json", exitUsage, "NOT CHECKED: every line of the input was refused"},
	} {
		status, _, stdout, stderr := command(t, "--input", writeInput(t, tc.line), "--keep", keep)
		if status != tc.status || !strings.Contains(stdout, tc.says) || strings.Contains(stdout, "was kept") != (status == exitHeld) {
			t.Errorf("%s: status %d\n%s%s", tc.name, status, stdout, stderr)
		}
	}
	if status, _, _, stderr := command(t, "--input", writeInput(t, "not json"), "--json"); status != exitUsage || !strings.Contains(stderr, "not checked: every line") {
		t.Errorf("with --json: status %d\n%s", status, stderr)
	}
	if text := new(report.Report).String(); !strings.Contains(text, "NOT CHECKED: no event was handled") {
		t.Errorf("the report of a run without events:\n%s", text)
	}
}

func TestErrorsOfTheCommandLineSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		args []string
		says string
	}{
		"no file":      {[]string{"--input", "/nowhere/orders.jsonl"}, "/nowhere/orders.jsonl: no such file"},
		"empty file":   {[]string{"--input", writeInput(t, "")}, "the input is empty"},
		"not gzip":     {[]string{"--input", writeInput(t, "x") + "/../input.jsonl.gz"}, "input.jsonl.gz"},
		"unknown flag": {[]string{"--inptu", "x"}, "-inptu"},
		"an argument":  {[]string{"orders.jsonl"}, `"orders.jsonl": to read a file, use --input FILE`},
		"no orders":    {[]string{"--orders", "0"}, "--orders is 0"},
		"no producer":  {[]string{"--producers", "0"}, "--producers is 0, want 1 to 1000"},
		"keep a file":  {[]string{"--keep", writeInput(t, "x")}, "--keep"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			status, _, _, stderr := command(t, tc.args...)
			if status != exitUsage || !strings.Contains(stderr, tc.says) {
				t.Errorf("status %d, standard error %q, want %q", status, stderr, tc.says)
			}
		})
	}
}

// program returns a command that runs this test binary as the program.
func program(t *testing.T, args string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), "FULFILLMENT_ARGS="+args)
	return cmd
}

// awaitRows returns once the monolith has recorded something in dir.
func awaitRows(t *testing.T, dir string) {
	t.Helper()
	awaitCount(t, filepath.Join(dir, "monolith.db"), `SELECT count(*) FROM seambus_outbox WHERE state = 3`)
}

// awaitApplied returns once the service has applied something in dir.
func awaitApplied(t *testing.T, dir string) {
	t.Helper()
	awaitCount(t, filepath.Join(dir, "service.db"), `SELECT count(*) FROM seambus_inbox`)
}

func awaitCount(t *testing.T, file, count string) {
	t.Helper()
	await.That(t, count+" gives more than 100", func() bool {
		db, closeDB, err := sqlitefile.Open(file)
		if err != nil {
			return false
		}
		defer closeDB()
		var n int
		return db.QueryRow(count).Scan(&n) == nil && n > 100
	})
}

// The program is killed and started again with the same directory. No event may be lost, and the
// final state must be that of a run without interruption.
func TestKilledAndStartedAgainLosesNothing(t *testing.T) {
	t.Parallel()
	killer(t)(t, "")
}

// killer returns a function that kills the program in the middle of its input, and starts it again.
// The first run reads from a pipe that stays open, so it cannot end before it is killed.
func killer(t *testing.T) func(t *testing.T, flags string) {
	t.Helper()
	lines := generated(t, 9, testlevel.Size(60, 60, 500))
	input := writeInput(t, lines...)
	status, calm, _, stderr := command(t, "--input", input, "--json")
	if status != exitHeld {
		t.Fatalf("undisturbed: status %d\n%s", status, stderr)
	}
	return func(t *testing.T, flags string) {
		t.Helper()
		keep := t.TempDir()
		flags += " --json --keep " + keep
		first := program(t, flags+" --input -")
		first.Stderr = t.Output()
		pipe, err := first.StdinPipe()
		if err := errors.Join(err, first.Start()); err != nil {
			t.Fatal(err)
		}
		written := make(chan struct{})
		go func() {
			defer close(written)
			io.WriteString(pipe, strings.Join(lines, "\n")+"\n") // it fails if the kill comes first
		}()
		awaitApplied(t, keep)
		if err := first.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		if first.Wait(); first.ProcessState.Exited() {
			t.Error("the program has ended by itself")
		}
		<-written
		status, r, _, stderr := command(t, strings.Fields(flags+" --input "+input)...)
		if status != exitHeld || r.StateSHA256 != calm.StateSHA256 || r.Lost+r.OrderViolations != 0 || r.Applied != calm.Applied {
			t.Errorf("status %d, %+v, want state %s\n%s", status, r, calm.StateSHA256, stderr)
		}
	}
}

// After the first interrupt the program finishes the recorded events and prints the report.
func TestInterruptDrainsAndReports(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	keep := t.TempDir()
	cmd := program(t, "--orders 200000 --chaos=false --json --keep "+keep)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	awaitRows(t, keep)
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	var r report.Report
	text, err := io.ReadAll(out)
	if err = errors.Join(err, json.Unmarshal(text, &r), cmd.Wait()); err != nil {
		t.Fatalf("%v in %s\n%s", err, text, &said)
	}
	if r.Recorded == 0 || r.Applied != r.Recorded || r.Lost+r.OrderViolations != 0 {
		t.Errorf("%+v", r)
	}
}

func TestGeneratedOrdersAreTheSameForTheSameSeed(t *testing.T) {
	t.Parallel()
	all := func(seed uint64) string { return strings.Join(generated(t, seed, 50), "") }
	if all(1) != all(1) || all(1) == all(2) {
		t.Error("the seed does not decide")
	}
}

// generated returns the changes of generated orders as lines of an input file.
func generated(t *testing.T, seed uint64, orders int) (lines []string) {
	t.Helper()
	for g := monolith.NewGenerator(seed, orders); ; {
		l, err := g.Next()
		if errors.Is(err, io.EOF) {
			return lines
		}
		text, err := json.Marshal(l.Event)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, string(text))
	}
}

// incidents returns the path of a real stream of changes. The repository does not have the file.
func incidents(t *testing.T) string {
	t.Helper()
	path := os.Getenv("SEAMBUS_TEST_INCIDENTS")
	if path == "" {
		t.Skip("SEAMBUS_TEST_INCIDENTS is not set: set it to the absolute path of a stream of incidents")
	}
	return path
}

func TestIncidentsGiveTheSameReportOnEveryBroker(t *testing.T) {
	t.Parallel()
	sameReport(t, "--input", firstLines(t, incidents(t), testlevel.Size(150, 150, 3000)))
}

func TestIncidentsStream(t *testing.T) {
	testlevel.Soak(t)
	path := incidents(t)
	const state = "261d7510ef2ea1b98ce842a6df79ee1ca5ec5e7f48561f90fa989aaa35fcf4b1"
	for _, flag := range []string{"--chaos=false", "--chaos"} {
		status, r, _, stderr := command(t, "--input", path, "--json", flag)
		if status != exitHeld || r.Recorded != 65533 || r.Applied != 65528 || r.Orders != 7554 || r.Lost+r.OrderViolations != 0 ||
			r.StateSHA256 != state || flag != "--chaos" && r.ContractBreaks != 5 {
			t.Errorf("%s: status %d, %+v\n%s", flag, status, r, stderr)
		}
	}
}
