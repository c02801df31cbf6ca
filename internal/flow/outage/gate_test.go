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
	for g.Status(now.Add(took)).Phase != outage.Flowing {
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

// moved asks for up to 3,000 old events, and returns how many move into the inbox.
func moved(g *outage.Gate, now time.Time, place *outage.Place) (n int) {
	g.Ask(now, outage.Event{ID: "newest", Time: now})
	for key := range 3000 {
		e := ofKey(10 + key)
		if e.Place = place; g.Ask(now, e).Move {
			n++
		}
	}
	return n
}

func TestEventsMoveIntoTheInboxOnlyFromAFullPartition(t *testing.T) {
	t.Parallel()
	began := time.Now()
	full := &outage.Place{Partition: 1, Full: true}
	for name, c := range map[string]struct {
		age   time.Duration
		place *outage.Place
		want  int
	}{
		"a full partition":      {5 * time.Second, full, 2000},
		"a short stop":          {5*time.Second - 1, full, 0},
		"a partition with room": {time.Minute, &outage.Place{Partition: 1}, 0},
		"no inbox":              {time.Minute, nil, 0},
		"large events":          {time.Minute, &outage.Place{Full: true, Bytes: 64 << 10}, 1000},
		"huge events":           {time.Minute, &outage.Place{Full: true, Bytes: 1 << 30}, 1},
	} {
		if got := moved(failedKeys(began, 5), began.Add(c.age), c.place); got != c.want {
			t.Errorf("%s: %d events move, want %d", name, got, c.want)
		}
	}
}

func TestFiveEventsASecondMoveAfterTheFirst2000(t *testing.T) {
	t.Parallel()
	now := time.Now()
	g := failedKeys(now, 5)
	check := func(what string, after time.Duration, place outage.Place, want int) {
		t.Helper()
		now = now.Add(after)
		if got := moved(g, now, &place); got != want {
			t.Errorf("%s: %d events move, want %d", what, got, want)
		}
	}
	check("at first", time.Minute, outage.Place{Full: true}, 2000)
	check("another partition", time.Second, outage.Place{Partition: 1}, 0)
	check("just after the partition was full", 8*time.Second, outage.Place{}, 45)
	check("later", time.Second, outage.Place{}, 0)
	g.Succeeded(now)
	for key := range 5 {
		g.Failed(now, outage.Ticket{}, ofKey(5+key), outage.Failure{})
	}
	check("in the next stop", 9*time.Second, outage.Place{Full: true}, 50)
}
