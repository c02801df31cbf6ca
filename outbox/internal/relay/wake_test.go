package relay

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/db/hint"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// owner returns a relay with hints that has the ranges 0 and 1.
func owner() *notifier {
	r := &notifier{hints: new(hint.Channel), wake: make(chan struct{}, 1), created: time.Now()}
	r.owned.Store(0b11)
	return r
}

func TestHintWakesOnlyTheOwnerOfItsRanges(t *testing.T) {
	t.Parallel()
	for parts, want := range map[hint.Parts]struct{ wakes, asks bool }{
		0b100: {}, polling: {}, 0b110: {wakes: true}, hint.AllParts: {wakes: true}, hint.Anything: {wakes: true, asks: true},
	} {
		r := owner()
		(&poller{notifier: r}).onNotification(hint.Hint{Parts: parts})
		if wakes, asks := len(r.wake) == 1, r.changesDue.Load(); wakes != want.wakes || asks != want.asks {
			t.Errorf("parts %b: wakes %v and asks for changes %v, want %+v", parts, wakes, asks, want)
		}
	}
}

func TestRelayPollsOftenOnlyUntilItsRowsAreCommitted(t *testing.T) {
	t.Parallel()
	r := owner()
	r.ExpectCommit("tx", 0b100)
	if r.burstUntil.Load() != 0 || len(r.wake) != 0 {
		t.Error("the relay looks for the rows of another relay")
	}
	r = owner()
	r.owned.Store(int64(allRanges))
	r.ExpectCommit("tx", 0b1)
	r.Began("without events")
	r.Ended("without events", true)
	if r.burstUntil.Load() == 0 {
		t.Error("the relay does not look for its rows")
	}
	r.Committed()
	if r.burstUntil.Load() != 0 {
		t.Error("the relay polls often after the commit")
	}
}

func TestCommittedStandsForEachTransactionThatMayBeMeant(t *testing.T) {
	t.Parallel()
	var c commits
	now := time.Now()
	want := func(when string, want store.Mask) {
		t.Helper()
		if got, _ := c.reported(now); got != want {
			t.Errorf("%s: the ranges are %b, want %b", when, got, want)
		}
	}
	want("without Record", allRanges)
	c.expect(now, "a", 0b1)
	c.expect(now, "a", 0b10)
	want("two calls of Record", 0b11)
	c.expect(now, "b", 0b100)
	c.expect(now, []string{"not comparable"}, 0b1000)
	want("the first of two", 0b1100)
	want("the second of two", 0b1100)

	c.expect(now, "slow, or rolled back", 0b1)
	now = now.Add(2 * time.Second)
	c.expect(now, "c", 0b10)
	want("beside a slow one", 0b11)
	c.expect(now, "d", 0b100)
	want("a later one", 0b100)
	want("the slow one", allRanges)

	c.expect(now, "rolled back", 0b1)
	now = now.Add(2 * time.Second)
	want("rows of plain SQL", allRanges)
}

func TestHintsAreDelayedAbove200CommitsASecond(t *testing.T) {
	t.Parallel()
	for rate, want := range map[time.Duration]time.Duration{190: 0, 210: 50 * time.Millisecond} {
		var c commits
		now, longest := time.Now(), time.Duration(0)
		for range 1000 {
			now = now.Add(time.Second / rate)
			longest = max(longest, c.delay(now))
		}
		if longest != want {
			t.Errorf("%d commits a second: the longest delay is %v, want %v", rate, longest, want)
		}
	}
}
