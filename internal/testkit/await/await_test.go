package await_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
)

// ending is a testing.TB that records a failure and does not fail the test.
type ending struct {
	testing.TB
	said string
}

func (e *ending) Helper() {}
func (e *ending) Fatalf(format string, args ...any) {
	e.said = fmt.Sprintf(format, args...)
	panic(e)
}

// failureOf calls wait and returns the message with which it fails its test.
func failureOf(wait func(tb testing.TB)) string {
	e := new(ending)
	func() {
		defer func() { _ = recover() }()
		wait(e)
	}()
	return e.said
}

func TestThatReturnsWithTheFact(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		await.That(t, "half a minute passes", func() bool { return time.Since(began) >= 30*time.Second })
		if took := time.Since(began); took < 30*time.Second || took > 31*time.Second {
			t.Errorf("returned after %v", took)
		}
	})
	asked := 0
	await.That(t, "it is asked again in real time", func() bool { asked++; return asked == 3 })
}

func TestFailureNamesTheCondition(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		if got := failureOf(func(tb testing.TB) { await.That(tb, "pigs fly", func() bool { return false }) }); got != "never happened: pigs fly" {
			t.Error(got)
		}
		tries := 0
		got := failureOf(func(tb testing.TB) {
			await.Success(tb, "pigs fly", func() error { tries++; return errors.New("no wings") })
		})
		if got != "never happened: pigs fly: no wings" || tries < 1000 {
			t.Errorf("%q after %d tries", got, tries)
		}
	})
}

func TestVirtualReturnsWhenAllGoroutinesAreBlocked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		began, done := time.Now(), false
		time.AfterFunc(time.Hour, func() { done = true }) // at the same time at which the wait ends
		await.Virtual(time.Hour)
		if took := time.Since(began); took != time.Hour || !done {
			t.Errorf("returned after %v, timer ran: %t", took, done)
		}
	})
}

func TestVirtualTimeNeedsABubble(t *testing.T) {
	t.Parallel()
	began := time.Now()
	defer func() {
		if recover() == nil || time.Since(began) > time.Minute {
			t.Error("Virtual did not panic outside a bubble, or slept")
		}
	}()
	await.Virtual(time.Hour)
}
