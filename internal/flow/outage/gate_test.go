package outage_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/flow/outage"
)

func ofKey(key int) outage.Event { return outage.Event{ID: strconv.Itoa(key), Key: strconv.Itoa(key)} }

// failedKeys returns a gate at which events of so many keys have failed.
func failedKeys(now time.Time, keys int) *outage.Gate {
	g := outage.NewGate(outage.DefaultLimit)
	for key := range keys {
		g.Failed(now, outage.Ticket{}, ofKey(key), outage.Failure{})
	}
	return g
}

func TestFiveFailingKeysAreAnOutageAndFourAreNot(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for keys, want := range map[int]bool{4: false, 5: true} {
		if got := failedKeys(now, keys).Status(now).Phase == outage.Stopped; got != want {
			t.Errorf("%d keys stop the gate: %v, want %v", keys, got, want)
		}
	}
}

func TestFailuresCostNoAttemptForFourHours(t *testing.T) {
	t.Parallel()
	began := time.Now()
	for name, c := range map[string]struct {
		gate    *outage.Gate
		failure outage.Failure
	}{
		"five keys":            {failedKeys(began, 5), outage.Failure{}},
		"one key, Unavailable": {outage.NewGate(0), outage.Failure{Unavailable: true}},
	} {
		var lasted time.Duration
		for lasted < 5*time.Hour && c.gate.Failed(began.Add(lasted), outage.Ticket{}, ofKey(0), c.failure).Excused {
			lasted += time.Second
		}
		if lasted != 4*time.Hour {
			t.Errorf("%s: failures cost no attempt for %v", name, lasted)
		}
	}
}

func TestFullSpeedReturnsAboutFiveSecondsAfterASuccess(t *testing.T) {
	t.Parallel()
	now := time.Now()
	g := failedKeys(now, 5)
	now = now.Add(time.Minute)
	g.Succeeded(now)
	var took time.Duration
	for g.Status(now.Add(took)).Phase != outage.Open {
		wait := g.Ask(now.Add(took), ofKey(0)).Wait
		if wait == 0 {
			g.Succeeded(now.Add(took))
		}
		took += wait
	}
	if took.Round(time.Second) != 5*time.Second {
		t.Errorf("full speed after %v", took)
	}
}
