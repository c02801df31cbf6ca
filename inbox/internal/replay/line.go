package replay

import (
	"sync"
	"time"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

// A leased key goes round a circle: a statement reads its first event, the key waits for a slot, and it
// takes one step. On PostgreSQL the statement also reads the next few events, which then only wait for a
// slot. The statements that read first events and end leases each serve many keys. To make these sets
// large, a replay with quick handlers leases more keys than it has slots.

const (
	// maxAhead limits the keys that are leased beyond the slots, and aheadTime the time for which they
	// would keep the slots busy. So slow handlers leave the other keys to other processes.
	maxAhead  = 2 * inboxstore.MaxSet
	aheadTime = 250 * time.Millisecond
)

// key is a leased key.
type key struct {
	inboxstore.Lease

	renew *time.Ticker // one ticker for all events of the key
	late  bool         // it has got no slot in time, and goes back to the group
	steps int          // since it was leased
	held  bool         // its last event arrived while the key was blocked
}

// line counts the leased keys, and has those whose first event must be read.
type line struct {
	slots int

	mu      sync.Mutex
	leased  int
	ahead   int     // how many keys may be leased beyond the slots
	waiting int     // for a slot
	unread  []*key  // in the order of their arrival
	reading bool    // a goroutine calls take until it gets no keys
	ending  int     // leased keys that have no more work
	open    *endSet // the set that such keys join, or nil
}

// lease counts keys that are leased, or released if n is negative. It returns the limit for leased keys, and
// how many more may be leased.
func (l *line) lease(n int) (limit, room int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.leased += n; l.leased == 0 && n == 0 { // the next handlers may be slow
		l.ahead = min(l.ahead, l.slots)
	}
	return l.slots + l.ahead, max(l.slots+l.ahead-l.leased, 0)
}

// concurrent returns how many keys can have an event in flight at the same time.
func (l *line) concurrent() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return min(l.leased, l.slots)
}

// stepped adapts the limit to the duration of a step. It reports whether the limit has grown by enough
// to lease more keys.
func (l *line) stepped(took time.Duration) (grown bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.ahead
	l.ahead = min(l.ahead+1, maxAhead, l.slots*int(aheadTime/max(took, time.Millisecond)))
	return l.ahead > before && l.ahead%(inboxstore.MaxSet/2) == 0
}

// add appends unread keys, and changes the number of waiting keys. It reports whether the caller must
// start the goroutine that reads.
func (l *line) add(waiting int, keys ...*key) (start bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.waiting += waiting
	l.unread = append(l.unread, keys...)
	start = !l.reading && l.due()
	l.reading = l.reading || start
	return start
}

// due lets the set of unread keys grow while the handlers have more keys than that to work on.
func (l *line) due() bool {
	return len(l.unread) > 0 && len(l.unread) >= min(l.waiting, inboxstore.MaxSet)
}

// take returns the next set of unread keys, or nil if it is not due.
func (l *line) take() (keys []*key) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.reading = l.due(); l.reading {
		n := min(len(l.unread), inboxstore.MaxSet)
		keys, l.unread = l.unread[:n:n], l.unread[n:]
	}
	return keys
}

// advance is [line.add], and starts the goroutine.
func (r *replay) advance(waiting int, keys ...*key) {
	if r.line.add(waiting, keys...) {
		r.keys.Go(func() {
			for set := r.line.take(); set != nil; set = r.line.take() {
				r.read(set)
			}
		})
	}
}

// read reads the first event of each key. It starts a step for the keys that have work, and ends the
// replay of the others.
func (r *replay) read(keys []*key) {
	heads, err := r.Store.Lanes.Heads(r.taking, leasesOf(keys), r.ReadsPastKeys)
	if err != nil {
		r.leave(err, keys...)
		return
	}
	var ended []*key
	for _, k := range keys {
		head := heads[k.Key]
		if head == nil || k.late || !hasWork(&head.Parked) {
			ended = append(ended, k)
			continue
		}
		r.advance(1)
		r.keys.Go(func() { r.run(k, head) })
	}
	if len(ended) > 0 {
		r.end(ended)
	}
}

func leasesOf(keys []*key) []inboxstore.Lease {
	leases := make([]inboxstore.Lease, len(keys))
	for i, k := range keys {
		leases[i] = k.Lease
	}
	return leases
}
