// Package await lets tests wait until a condition is true. Only this package may sleep in tests;
// internal/systest/checks/layout_test.go checks this.
package await

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/flow/quiet"
)

// patience limits how long to wait for a condition. It is long so that tests also pass on a busy
// machine.
const patience = 2 * time.Minute

// That checks fact every few milliseconds and returns when it is true. After two minutes it fails
// the test with the text of what. Like t.Fatal, it may run only on the test's own goroutine. It
// also works inside a synctest bubble.
func That(tb testing.TB, what string, fact func() bool) {
	tb.Helper()
	if !Until(fact) {
		tb.Fatalf("never happened: %s", what)
	}
}

// Success is like [That] for conditions with an error. It returns when try returns nil. After two
// minutes it fails the test with the last error.
func Success(tb testing.TB, what string, try func() error) {
	tb.Helper()
	var err error
	if !Until(func() bool { err = try(); return err == nil }) {
		tb.Fatalf("never happened: %s: %v", what, err)
	}
}

// Until is like [That] for callers without a test or on another goroutine. It returns false if the
// condition is still false after two minutes.
func Until(fact func() bool) bool {
	deadline := time.Now().Add(patience)
	for pause := time.Millisecond; !fact(); pause = min(2*pause, 50*time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(pause)
	}
	return true
}

// Virtual advances the virtual time of a synctest bubble by d. It returns when all goroutines that
// became active meanwhile are blocked again. Call it on the test's own goroutine. It panics outside
// a bubble; use [That] there.
func Virtual(d time.Duration) {
	synctest.Wait()
	time.Sleep(d)
	synctest.Wait()
}

// RarePolls returns ctx for a relay or a bus. In a synctest bubble they then poll rarely while they are
// idle, as they do in the test kit. Otherwise each virtual second would cost statements.
func RarePolls(ctx context.Context) context.Context {
	if now := time.Now(); now == now.Round(0) { //nolint:staticcheck // only a bubble's clock has no monotonic reading
		return quiet.RarePolls(ctx)
	}
	return ctx
}

// Work sleeps for d to simulate the work of a handler, a broker or a network, or the time between
// two faults. It may run on any goroutine. Do not use it to wait for something that other
// goroutines do.
func Work(d time.Duration) { time.Sleep(d) }

// Receive returns the next value of a channel, or its zero value if it is closed. After two minutes
// it fails the test with the text of what. Like t.Fatal, it may run only on the test's own goroutine.
func Receive[T any](tb testing.TB, what string, from <-chan T) (value T) {
	tb.Helper()
	select {
	case value = <-from:
	case <-time.After(patience):
		tb.Fatalf("never happened: %s", what)
	}
	return value
}

// NotEarly fails the test if less than d lies between start and end. A slow machine cannot fail
// this check, so it is the only comparison of real time that a test may make.
func NotEarly(tb testing.TB, what string, start, end time.Time, d time.Duration) {
	tb.Helper()
	if passed := end.Sub(start); passed < d {
		tb.Errorf("%s after %v, want at least %v", what, passed, d)
	}
}
