package relay

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// While an old snapshot is open, such as that of a backup, PostgreSQL keeps the pending version of
// each row that is published meanwhile. A poll from the lowest number would read all of them each time.
// So the polls of an idle relay begin at a floor: no row up to this number is pending, and no open
// transaction can add one. Unlike the cursor, the floor never passes a row that may commit late.
//
// Only glance uses the floor. A relay that was woken, or has found a row, reads without it.
const (
	floorStep  = 200         // the floor is not worth raising by fewer rows
	floorPause = time.Second // between two tries to raise the floor
	// floorFor is how long the relay trusts a floor. It then finds rows that were made pending by hand.
	floorFor = 5 * time.Minute
)

// floor says where the polls of an idle relay begin. It stays zero except on PostgreSQL.
type floor struct {
	seq   int64
	epoch store.Epoch // in which seq and read are valid
	until time.Time   // see floorFor
	read  int64       // highest number that the relay has read; its row may be deleted by now

	current bool // few rows are above seq, as far as the relay knows
	behind  bool // many rows are above seq, and the last try could not raise it
	tryAt   time.Time
}

func (f *floor) drop() {
	f.seq = 0
	f.current = false
}

// saw notes a pending row.
func (f *floor) saw(seq int64) {
	if seq <= f.seq { // the row is sent again, or the numbers have begun again
		f.drop()
		f.read = 0
	}
	f.read = max(f.read, seq)
	if f.read-f.seq >= floorStep {
		f.current = false
	}
}

// holdsIn reports whether the floor is valid in the epoch e. If not, it drops the floor.
func (f *floor) holdsIn(e store.Epoch) bool {
	if e == f.epoch {
		return true
	}
	if e.Numbers != f.epoch.Numbers {
		f.read = 0
	}
	f.drop()
	f.epoch = e
	return false
}

// keepFloor raises the floor if this is due. The relay also works without a floor, for example if its
// user may not read pg_locks, so an error only delays the next try.
func (r *runner) keepFloor(ctx context.Context, now time.Time) {
	f := &r.floor
	if f.seq > 0 && now.After(f.until) {
		f.drop()
	}
	if r.store.Name() != dialect.Postgres || f.current || now.Before(f.tryAt) {
		return
	}
	f.tryAt = now.Add(floorPause)
	if err := r.raiseFloor(ctx, now); err != nil {
		f.tryAt = now.Add(floorFor)
		r.log.Debug("idle polls cannot leave out published rows", "error", errtext.Clean(err))
	}
}

// raiseFloor needs its three statements in this order. The numbers up to top were taken before the
// first. If the second finds no writer, their transactions have ended, so the third sees all their rows.
func (r *runner) raiseFloor(ctx context.Context, now time.Time) error {
	f := &r.floor
	from := f.seq
	top, epoch, err := r.store.TopAbove(ctx, from)
	if err != nil || !f.holdsIn(epoch) && from > 0 { // top may then be the old floor
		return err
	}
	top = max(top, f.read)
	f.behind = top-from >= floorStep
	if !f.behind {
		f.current = true
		return nil
	}
	if open, err := r.store.BeingWritten(ctx); err != nil || open {
		return err
	}
	pending, err := r.store.PendingNumbers(ctx, from, top, allRanges, 1)
	if err != nil {
		return err
	}
	if from == 0 {
		f.until = now.Add(floorFor)
	}
	f.current = len(pending) == 0
	if !f.current {
		top = pending[0] - 1
		f.read = 0 // it is too high if the numbers have begun again
	}
	f.seq = top
	f.behind = false
	return nil
}
