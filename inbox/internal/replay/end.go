package replay

import (
	"database/sql"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

// After a redrive or a backfill, many keys finish at about the same time, and the transaction that
// releases a few of them costs more than their handlers. So such keys wait briefly for the other leased
// keys, and share that transaction. A key that may be busy never waits, because it would receive new
// events meanwhile, and never be released.

// mayLinger reports whether the key had a single event, or no live event at its end.
func (k *key) mayLinger() bool { return k.steps == 1 || k.steps > 1 && !k.held }

// endLinger is the longest time that a key waits for others in a small replay.
const endLinger = 50 * time.Millisecond

// linger returns how long a key may wait for others. The time grows with the number of keys that are
// leased ahead, up to about [aheadTime], so that a large replay fills its sets.
func (l *line) linger() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return endLinger * time.Duration(1+4*l.ahead/maxAhead)
}

// endSet contains keys that are released together.
type endSet struct {
	keys   []*key
	closed chan struct{} // closed when no further keys may join
}

// join adds keys to the open set. If that set is new, join returns it, and the caller must release it.
func (l *line) join(keys []*key) (created *endSet) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		created = &endSet{closed: make(chan struct{})}
		l.open = created
	}
	set := l.open
	set.keys, l.ending = append(set.keys, keys...), l.ending+len(keys)
	// The set counts toward the limit for leased keys, so it must leave enough of them to keep the slots busy.
	full := len(set.keys) >= l.ahead/2
	if full || l.ending >= l.leased || slices.ContainsFunc(keys, func(k *key) bool { return !k.mayLinger() }) {
		close(set.closed)
		l.open = nil
	}
	return created
}

// seal returns the keys of set. No further keys join it.
func (l *line) seal(set *endSet) []*key {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == set {
		l.open = nil
	}
	return set.keys
}

// ended counts keys whose transaction has ended.
func (l *line) ended(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ending -= n
}

// end releases keys that have no more work. It does so in the background, because it may wait for locks.
func (r *replay) end(keys []*key) {
	set := r.line.join(keys)
	if set == nil {
		return
	}
	r.keys.Go(func() {
		select {
		case <-set.closed:
		case <-time.After(r.line.linger()):
		case <-r.taking.Done():
		}
		for some := range slices.Chunk(r.line.seal(set), inboxstore.MaxSet) {
			r.leave(r.Transact(r.taking, func(tx *sql.Tx) error { return r.Store.Lanes.EndReplay(r.taking, tx, leasesOf(some)...) }), some...)
			r.line.ended(len(some))
		}
	})
}
