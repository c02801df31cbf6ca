package relay

import (
	"cmp"
	"reflect"
	"sync"
	"time"

	"github.com/seambus/seambus/internal/db/hint"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// A commit wakes the relays that have the ranges of its rows: this one directly, and others by a hint. If
// a range has just moved, its new owner reads anyway. Polls find what is left.

// RangesOf returns the ranges of rows.
func RangesOf(rows []store.Row) (ranges store.Mask) {
	for i := range rows {
		ranges |= 1 << store.RangeOf(rows[i].Shard)
	}
	return ranges
}

// After ExpectCommit the relay polls every burstEvery, for at most burstFor.
const (
	burstEvery = 5 * time.Millisecond
	burstFor   = time.Second
)

// ExpectCommit notes rows in a transaction that the program commits itself. It may not call
// [Relay.Committed] then, so the relay polls often for a short time. That would not help with a batch,
// which is not even sent yet.
func (r *Relay) ExpectCommit(tx any, ranges store.Mask) {
	if r.cfg.Hints != nil {
		r.commits.expect(time.Now(), tx, ranges)
	}
	if _, batch := tx.(store.Queue); batch || !r.mayOwn(ranges) {
		return
	}
	now := time.Since(r.created)
	previous := r.burstUntil.Swap(int64(now + burstFor))
	if previous < int64(now) {
		r.Wake() // the relay may sleep for longer than the burst lasts
	}
}

// Committed follows the commit of a transaction whose ranges the caller does not know. It never blocks.
func (r *Relay) Committed() {
	burst := r.burstUntil.Load()
	ranges, last := r.commits.reported(time.Now())
	if last {
		r.burstUntil.CompareAndSwap(burst, 0)
	}
	r.CommittedIn(ranges)
}

// CommittedIn wakes the relays that have one of the ranges. It never blocks.
func (r *Relay) CommittedIn(ranges store.Mask) {
	if r.mayOwn(ranges) {
		r.Wake()
	}
	others := hint.Parts(ranges &^ store.Mask(r.owned.Load()))
	if others == 0 || r.cfg.Hints == nil {
		return
	}
	delay := r.commits.delay(time.Now())
	if delay > 0 {
		others |= delayed
	}
	r.cfg.Hints.SendWithin(delay, hint.Hint{Parts: others})
}

// mayOwn reports whether rows of these ranges may be for this relay. A relay without hints always looks:
// on SQLite its leases expire while it is idle.
func (r *Relay) mayOwn(ranges store.Mask) bool {
	return r.cfg.Hints == nil || ranges&store.Mask(r.owned.Load()) != 0
}

// Changed wakes this relay, and makes it ask for [store.Changes].
func (r *Relay) Changed() {
	r.askNow.Store(true)
	r.Wake()
}

// Wake wakes only this relay.
func (r *Relay) Wake() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// commits follows the commits of this process.
//
// Committed does not say which transaction has committed. So each call stands for the ranges of all
// expected ones, until there have been as many calls as transactions. No call follows a rollback, so the
// count begins again after burstFor. A call that is not expected stands for all ranges.
type commits struct {
	mu       sync.Mutex
	expected map[any]bool // the transactions since began
	began    time.Time
	calls    int // of Committed since began
	ranges   store.Mask
	pace     pace // of the hints
}

func (c *commits) expect(now time.Time, tx any, ranges store.Mask) {
	if !reflect.ValueOf(tx).Comparable() {
		tx = new(int)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.expected == nil || now.Sub(c.began) > burstFor {
		c.expected, c.began, c.calls = make(map[any]bool), now, 0
	}
	c.expected[tx] = true
	c.ranges |= ranges
}

// reported returns the ranges for a call of Committed. last is true if it was the last expected one.
func (c *commits) reported(now time.Time) (ranges store.Mask, last bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ranges = cmp.Or(c.ranges, allRanges)
	c.calls++
	last = c.calls == len(c.expected)
	if last || now.Sub(c.began) > burstFor {
		c.expected, c.ranges = nil, 0
	}
	return ranges, last
}

const (
	// hintPause is the longest delay of a hint, at more than 200 commits a second for other relays.
	hintPause = 50 * time.Millisecond
	// delayed is a part beyond the ranges. It says that the sender delays its hints.
	delayed = hint.Parts(1) << store.Ranges
)

// delay counts a commit for other relays, and returns how long its hint may wait.
func (c *commits) delay(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pace.within(hintPause, now, 1, store.Ranges).Sub(now)
}

// announceRelease wakes the other relays, so that they take the ranges that this one has released.
func (r *Relay) announceRelease() { r.cfg.Hints.Send(hint.Hint{Parts: hint.Anything}) }

// hinted receives a hint, on the goroutine of the listener.
func (r *runner) hinted(h hint.Hint) {
	switch {
	case h.Parts == hint.Anything: // from an operator, or a relay that has released ranges
		r.Changed()
	case r.mayOwn(store.Mask(h.Parts)):
		r.hintsDelayed.Store(h.Parts&delayed != 0)
		r.Wake()
	}
}

// expectMore follows a read that found all pending rows. If they come so fast that their hints are
// delayed, the relay polls until the next hint is due.
func (r *runner) expectMore(now time.Time, rows int) {
	if rows > 0 && r.readAt.After(now) && r.hintsDelayed.Load() {
		r.expectUntil = now.Add(hintPause)
	}
}
