package cli

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const processArgs = "SEAMBUS_TEST_COMMAND_LINE"

// TestProcess runs the command in a separate process.
func TestProcess(t *testing.T) {
	args, ok := os.LookupEnv(processArgs)
	if !ok {
		t.Skip("this is the process that other tests start")
	}
	os.Args = append([]string{"seambus"}, strings.Split(args, "\n")...)
	Main()
}

// start starts the command in a separate process, which a test can interrupt or kill. Its output
// may be read after it has ended.
func start(t *testing.T, args ...string) (*exec.Cmd, *bytes.Buffer) {
	t.Helper()
	cmd, out := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestProcess$"), new(bytes.Buffer)
	cmd.Env = append(os.Environ(), processArgs+"="+strings.Join(args, "\n"), "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test")
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return cmd, out
}

// stalling is a value of --rate. A command takes its first event at once, and then waits for hours.
// So a test can kill it in the middle, however slow the machine is.
const stalling = "0.0001"

// kill kills a process that must still be running.
func kill(t *testing.T, cmd *exec.Cmd, out *bytes.Buffer) {
	t.Helper()
	succeeds(t, cmd.Process.Kill())
	if err := cmd.Wait(); cmd.ProcessState.Exited() {
		t.Fatalf("it was not killed in the middle: %v: %s", err, out)
	}
}
