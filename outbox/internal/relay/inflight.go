package relay

import (
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// item is a row in flight.
type item struct {
	row   *store.Row
	lease fence // under which the row was read
	err   error // result of its last Publish call
	large bool  // see smallRow
	sent  bool
	acked bool // by every group, on a transport that is not durable

	// backlog is true if the row's key is or was blocked, so that the row counts toward the limit for such keys.
	backlog bool
	// outdated is true if an operator may have changed the row since it was read.
	outdated bool
}

// inFlight contains the rows that were read and whose outcome is not written yet. The readers add rows, the
// sender takes them from their lanes, and the marker drops them. It runs no statement.
type inFlight struct {
	rows     map[int64]*item // by their numbers
	lanes    lanes           // the rows that are not in a Publish call yet
	calls    int             // running Publish calls
	accepted int64           // rows that the broker has accepted so far
	holds    []*item         // the rows that the marker must write as held
	blocked  blockedKeys
	backlogs backlogs
}

func newInFlight() *inFlight {
	return &inFlight{
		rows:     make(map[int64]*item),
		lanes:    lanes{byKey: make(map[laneKey]*lane)},
		blocked:  blockedKeys{byKey: make(map[laneKey]*blockedKey)},
		backlogs: backlogs{byKey: make(map[laneKey]int)},
	}
}

// take adds a row that was read under the lease l. It returns nil if the row belongs to another
// relay; this can happen with rows that external producers have written.
func (f *inFlight) take(row *store.Row, l *lease) *item {
	token, mine := l.tokens[store.RangeOf(row.Shard)]
	if !mine {
		return nil
	}
	it := &item{row: row, lease: fence{token, l.from}, large: len(row.Payload) > smallRow}
	f.rows[row.Seq] = it
	return it
}

// sending reports whether rows are in a lane or in a Publish call.
func (f *inFlight) sending() bool { return f.lanes.rows+f.calls > 0 }

// hold schedules a pending row to be marked as held. A row that is already held is only dropped
// from memory.
func (f *inFlight) hold(it *item) {
	if b := f.blocked.byKey[keyOf(it.row)]; b != nil {
		b.taken = min(b.taken, it.row.Seq-1)
		if b.backlog {
			b.due = earliest(b.due, time.Now())
		}
	}
	if it.row.State != store.Pending {
		f.drop(it)
		return
	}
	f.holds = append(f.holds, it)
	f.blocked.writing(it)
}

// drop removes a row from those in flight.
func (f *inFlight) drop(it *item) {
	if f.rows[it.row.Seq] != it {
		return
	}
	delete(f.rows, it.row.Seq)
	if it.backlog {
		f.backlogs.remove(it)
		f.blocked.capacityFreed(keyOf(it.row))
	}
}

// outdate is called after the leases have changed, or an operator has changed rows. tokens are the new fencing tokens.
func (f *inFlight) outdate(tokens map[int]int64) {
	for _, it := range f.rows {
		it.outdated = true
		// Rows that were sent under an earlier token cannot be marked. Forget them, so that they are
		// sent again.
		if token, mine := tokens[store.RangeOf(it.row.Shard)]; mine && token != it.lease.token {
			f.drop(it)
		}
	}
}

// anyRow reports whether a row in flight satisfies a condition.
func (f *inFlight) anyRow(is func(*item) bool) bool {
	for _, it := range f.rows {
		if is(it) {
			return true
		}
	}
	return false
}

// ranges returns the ranges that have rows in flight.
func (f *inFlight) ranges() (used store.Mask) {
	for _, it := range f.rows {
		used |= 1 << store.RangeOf(it.row.Shard)
	}
	return used
}
