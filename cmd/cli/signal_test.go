package cli

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// TestSignalledProcess acts as a command that takes a long time to end.
func TestSignalledProcess(t *testing.T) {
	if os.Getenv("SEAMBUS_TEST_SIGNALS") == "" {
		t.Skip("this is the process of TestASecondSignalEndsTheCommandAtOnce")
	}
	ctx, stop := signals()
	defer stop()
	fmt.Println("ready")
	<-ctx.Done()
	fmt.Println("told")
	select {}
}

func TestASecondSignalEndsTheCommandAtOnce(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSignalledProcess$")
	cmd.Env = append(os.Environ(), "SEAMBUS_TEST_SIGNALS=1")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	said := bufio.NewScanner(out)
	var first time.Time
	for _, want := range []string{"ready", "told"} {
		if !said.Scan() || said.Text() != want {
			t.Fatalf("it said %q, want %q", said.Text(), want)
		}
		first = cmp.Or(first, time.Now())
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	await.That(t, "a second signal ends the command", func() bool {
		_ = cmd.Process.Signal(syscall.SIGTERM) // it may count as the first signal
		return len(ended) > 0
	})
	await.NotEarly(t, "the command has ended", first, time.Now(), 500*time.Millisecond)
	if err := <-ended; err == nil || err.Error() != "signal: terminated" {
		t.Errorf("ended with %v", err)
	}
}
