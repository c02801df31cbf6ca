package simulation_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// The default is longer than the simulation's own waits, because their reports say more than stacks.
var timeLimit = flag.Duration("limit", 30*time.Minute, "real time after which a history ends the whole run")

// limitTime ends the process with the stacks of all goroutines if t has not ended in time. Nothing else
// can stop a goroutine that hangs. Call it outside a synctest bubble, so that it counts real time, and
// before the database is created, so that it also covers the cleanup that drops the database.
func limitTime(t *testing.T, repeat string) *time.Timer {
	t.Helper()
	text := fmt.Sprintf("%s has not ended after %v\nrepeat: %s", t.Name(), *timeLimit, repeat)
	timer := time.AfterFunc(*timeLimit, func() {
		debug.SetTraceback("all")
		panic(text)
	})
	t.Cleanup(func() { timer.Stop() })
	return timer
}

// hangVariable tells a second process of the test where to hang.
const hangVariable = "SEAMBUS_TEST_HANG"

func TestAHistoryThatHangsEndsTheRunWithAllStacks(t *testing.T) {
	t.Parallel()
	if place := os.Getenv(hangVariable); place != "" {
		hangIn(t, place)
		return
	}
	for _, place := range []string{"bubble", "cleanup"} {
		wantEnd(t, place, []string{"-test.run=^" + t.Name() + "$", "-limit=1h"},
			t.Name()+" has not ended after 1h0m0s", "repeat: the command", "simulation_test.hangIn.func2")
	}
}

// hangIn lets the limit pass when it has reached the place.
func hangIn(t *testing.T, place string) {
	t.Helper()
	timer := limitTime(t, "the command")
	reached := make(chan struct{})
	go func() {
		<-reached
		timer.Reset(0)
	}()
	var held sync.Mutex // a goroutine that waits for a mutex stops virtual time
	held.Lock()
	hang := func() {
		close(reached)
		held.Lock()
	}
	if place == "cleanup" {
		t.Cleanup(hang)
	} else {
		synctest.Test(t, func(*testing.T) { hang() })
	}
}

func TestTheTimeLimitNamesTheSeedAndItsCommand(t *testing.T) {
	t.Parallel()
	wantEnd(t, "", []string{"-test.run=TestRandomHistories/sqlite", "-seed=7", "-without=sagas", "-limit=1ns"},
		"sqlite/0_seed_7 has not ended after 1ns", "repeat: make simulate DATABASE=sqlite SEED=7 WITHOUT=sagas\n")
}

func TestTheTimeLimitEndsWithItsHistory(t *testing.T) {
	t.Parallel()
	var timer *time.Timer
	t.Cleanup(func() {
		if timer.Stop() {
			t.Error("the limit still runs")
		}
	})
	timer = limitTime(t, "")
}

// wantEnd runs tests in a second process, which must fail and print the texts.
func wantEnd(t *testing.T, place string, args []string, texts ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], append(args, "-test.timeout=2m")...)
	cmd.Env = append(os.Environ(), hangVariable+"="+place, "TMPDIR="+t.TempDir(), "GOTRACEBACK=single")
	out, err := cmd.CombinedOutput()
	for _, text := range texts {
		if err == nil || !strings.Contains(string(out), text) {
			t.Fatalf("the run has ended with %v, want a failure with %q:\n%s", err, text, out)
		}
	}
}
