package relay

import (
	"cmp"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seambus/seambus/internal/db/hint"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// notifier wakes the relays that own the ranges of committed rows: this one directly, and others with a
// notification. If a range has just moved, its new owner reads anyway, and polls find any remaining rows.
// It is safe for concurrent use.
type notifier struct {
	hints   *hint.Channel // see [Config.Hints]
	created time.Time
	wake    chan struct{} // the main loop receives from it
	commits commits

	owned      atomic.Int64 // the store.Mask of the ranges that this relay reads
	burstUntil atomic.Int64 // a duration since created; see ExpectCommit
	quietUntil atomic.Int64 // the same; until then the active relay polls and needs no notifications
	changesDue atomic.Bool  // see Changed
}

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

// Began notes a transaction whose end the library reports with [Relay.Ended].
func (n *notifier) Began(tx any) { n.commits.begin(tx) }

// Writes notes rows of tx, and returns true, if [Relay.Began] was called for it.
func (n *notifier) Writes(tx any, ranges store.Mask) bool { return n.commits.write(tx, ranges) }

// ExpectCommit notes rows in a transaction that the program commits itself. It may not call
// [Relay.Committed] then, so the relay polls often for a short time. That would not help with a batch,
// which is not even sent yet.
func (n *notifier) ExpectCommit(tx any, ranges store.Mask) {
	if n.hints != nil {
		n.commits.expect(time.Now(), tx, ranges)
	}
	if _, batch := tx.(store.Queue); batch || !n.mayOwn(ranges) {
		return
	}
	now := time.Since(n.created)
	previous := n.burstUntil.Swap(int64(now + burstFor))
	if previous < int64(now) {
		n.Wake() // the relay may sleep for longer than the burst lasts
	}
}

// Ended follows the end of a transaction of Began or ExpectCommit. If no row of it is known, a commit wakes
// all relays: Record may have got a wrapper of tx, or the program has written rows itself.
func (n *notifier) Ended(tx any, committed bool) {
	if ranges := n.commits.end(tx); committed {
		n.CommittedIn(cmp.Or(ranges, allRanges))
	}
}

// Committed follows the commit of a transaction that the caller cannot name. It never blocks.
func (n *notifier) Committed() {
	burst := n.burstUntil.Load()
	ranges, last := n.commits.reported(time.Now())
	if last {
		n.burstUntil.CompareAndSwap(burst, 0)
	}
	n.CommittedIn(ranges)
}

// CommittedIn wakes the relays that have one of the ranges. It never blocks.
func (n *notifier) CommittedIn(ranges store.Mask) {
	if n.mayOwn(ranges) {
		n.Wake()
	}
	others := hint.Parts(ranges &^ store.Mask(n.owned.Load()))
	if others == 0 || n.hints == nil || n.quietUntil.Load() > int64(time.Since(n.created)) {
		return
	}
	n.hints.SendWithin(n.commits.delay(time.Now()), hint.Hint{Parts: others})
}

// mayOwn reports whether rows of these ranges may be for this relay. A relay without notifications always looks:
// on SQLite its leases expire while it is idle.
func (n *notifier) mayOwn(ranges store.Mask) bool {
	return n.hints == nil || ranges&store.Mask(n.owned.Load()) != 0
}

// Changed wakes this relay, and makes it ask for [store.Changes].
func (n *notifier) Changed() {
	n.changesDue.Store(true)
	n.Wake()
}

// Wake wakes only this relay.
func (n *notifier) Wake() {
	select {
	case n.wake <- struct{}{}:
	default:
	}
}

// commits has the ranges of the open transactions of this process.
//
// Committed does not say which transaction has committed. So each call stands for the ranges of all
// expected ones, until there have been as many calls as transactions. No call follows a rollback, so the
// count begins again after burstFor. A call that is late or not expected stands for all ranges.
type commits struct {
	mu       sync.Mutex
	open     map[any]store.Mask // see [Relay.Began]
	expected map[any]store.Mask // since began; see [notifier.ExpectCommit]
	began    time.Time
	calls    int        // of Committed since began
	older    store.Mask // of the transactions that were expected before began
	pace     pace       // of the notifications
}

// isComparable reports whether a map takes tx. It may have any type of the program.
func isComparable(tx any) bool { return reflect.ValueOf(tx).Comparable() }

func (c *commits) begin(tx any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open == nil {
		c.open = make(map[any]store.Mask)
	}
	if isComparable(tx) {
		c.open[tx] = 0
	}
}

func (c *commits) write(tx any, ranges store.Mask) bool {
	if !isComparable(tx) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	_, open := c.open[tx]
	if open {
		c.open[tx] |= ranges
	}
	return open
}

func (c *commits) expect(now time.Time, tx any, ranges store.Mask) {
	if !isComparable(tx) {
		tx = new(int)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.expected) == 0 || now.Sub(c.began) > burstFor {
		c.older = c.allExpected()
		c.expected, c.began, c.calls = make(map[any]store.Mask), now, 0
	}
	c.expected[tx] |= ranges
}

// allExpected needs the lock.
func (c *commits) allExpected() store.Mask {
	all := c.older
	for _, ranges := range c.expected {
		if all |= ranges; all == allRanges {
			break
		}
	}
	return all
}

// end forgets tx, and returns its ranges.
func (c *commits) end(tx any) store.Mask {
	if !isComparable(tx) {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	ranges := c.open[tx]
	if expected := c.expected[tx]; expected != 0 { // its first rows may be among the older ones
		ranges |= expected | c.older
		if len(c.expected) == 1 {
			c.older = 0
		}
	}
	delete(c.open, tx)
	delete(c.expected, tx)
	return ranges
}

// reported returns the ranges for a call of Committed. last is true if it was the last expected one.
func (c *commits) reported(now time.Time) (ranges store.Mask, last bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls++
	ranges, last = c.allExpected(), c.calls == len(c.expected)
	unknown := c.calls > len(c.expected) || now.Sub(c.began) > burstFor
	if unknown {
		ranges = allRanges
	}
	if last || unknown {
		c.expected, c.older = nil, 0
	}
	return ranges, last
}

const (
	// maxNotifyDelay is the longest delay of a notification, at more than 200 commits per second for other relays.
	maxNotifyDelay = 50 * time.Millisecond
	// polling is a part beyond the ranges. It says that the sender has all ranges, and needs no
	// notifications for quietFor.
	polling  = hint.Parts(2) << store.Ranges
	quietFor = 300 * time.Millisecond
)

// delay counts a commit for other relays, and returns how long its notification may wait.
func (c *commits) delay(now time.Time) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pace.within(maxNotifyDelay, now, 1, store.Ranges).Sub(now)
}

// announceRelease wakes the other relays, so that they take the ranges that this one has released.
func (n *notifier) announceRelease() { n.hints.Send(hint.Hint{Parts: hint.Anything}) }
