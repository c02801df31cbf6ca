package relay

import (
	"context"
	"log/slog"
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
// A relay that was woken, or has found a row, uses the floor only if the server does keep old rows.
// Otherwise it saves the statements that raise the floor, and finds rows that were made pending by hand.

// floorStep is the number of rows by which the floor is worth raising.
const floorStep = 200

// floor says where the polls of an idle relay begin. It stays zero except on PostgreSQL.
type floor struct {
	store *store.Store
	log   *slog.Logger

	seq    int64
	maxSeq int64       // highest seq since forget; drop keeps it
	epoch  store.Epoch // in which seq and read are valid
	until  time.Time   // see [store.FloorFor]
	read   int64       // highest number that the relay has seen; its row may be deleted by now

	current bool // few rows are above seq, as far as the relay knows
	behind  bool // many rows are above seq, and the last try could not raise it
	tryAt   time.Time
	writers store.Writers
	oldRows oldRows
}

// oldRows is the latest answer of [store.Floors.KeepsOldRows].
type oldRows struct {
	kept  bool
	read  int64     // of the floor at that time
	askAt time.Time // the next question is not before
}

// ofReads returns the floor for a read of pending rows.
func (f *floor) ofReads() store.Floor {
	if !f.oldRows.kept || time.Now().After(f.until) {
		return store.Floor{}
	}
	return store.Floor{Seq: f.seq, Epoch: f.epoch}
}

func (f *floor) drop() {
	f.seq = 0
	f.current = false
}

// forget drops the floor, and all numbers that could raise it too high.
func (f *floor) forget() {
	f.drop()
	f.read, f.maxSeq = 0, 0
}

// saw notes a pending row.
func (f *floor) saw(seq int64) {
	if seq <= f.maxSeq { // the row is sent again, or the numbers have begun again
		f.forget()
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
	f.forget() // also for an operator, who may have set the numbers back
	f.epoch = e
	return false
}

// keepForReads is keep for a relay that has read rows. After an error it reads without a floor.
func (f *floor) keepForReads(ctx context.Context, now time.Time) {
	old := &f.oldRows
	old.read = min(old.read, f.read)
	mayHaveChanged := old.kept || f.read-old.read >= floorStep
	if f.store.Name() == dialect.Postgres && mayHaveChanged && !now.Before(old.askAt) {
		kept, err := f.store.Floors.KeepsOldRows(ctx)
		*old = oldRows{kept: kept && err == nil, read: f.read, askAt: now.Add(store.FloorPause)}
		if old.kept {
			old.askAt = now.Add(store.FloorFor)
		}
	}
	if old.kept {
		f.keep(ctx, now)
	}
}

// keep raises the floor if this is due. The relay also works without a floor, for example if its
// user may not read pg_locks, so an error only delays the next try.
func (f *floor) keep(ctx context.Context, now time.Time) {
	if f.seq > 0 && now.After(f.until) {
		f.drop()
	}
	if f.store.Name() != dialect.Postgres || f.current || now.Before(f.tryAt) {
		return
	}
	f.tryAt = now.Add(store.FloorPause)
	if err := f.raise(ctx, now); err != nil {
		f.tryAt = now.Add(store.FloorFor)
		f.log.Debug("polls cannot skip published rows", "error", errtext.Clean(err))
	}
}

// raise needs its three statements in this order. The numbers up to top were taken before the
// first. The second tells up to which of them all transactions have ended, so the third sees their rows.
func (f *floor) raise(ctx context.Context, now time.Time) error {
	from := f.seq
	top, epoch, err := f.store.Floors.TopAbove(ctx, from)
	if err != nil || !f.holdsIn(epoch) && from > 0 { // top may then be the old floor
		return err
	}
	top = max(top, f.read)
	f.read = top
	f.behind = top-from >= floorStep
	if !f.behind {
		f.current = true
		return nil
	}
	final, err := f.store.Floors.Final(ctx, &f.writers, top, epoch)
	if err != nil || final <= from {
		return err
	}
	pending, err := f.store.Unpublished.PendingNumbers(ctx, store.Floor{}, from, final, allRanges, 1)
	if err != nil {
		return err
	}
	if from == 0 {
		f.until = now.Add(store.FloorFor)
	}
	f.current = len(pending) == 0 && final == top
	if len(pending) > 0 {
		f.saw(pending[0])
		final = pending[0] - 1
	}
	f.seq, f.maxSeq = final, max(f.maxSeq, final)
	f.behind = false
	return nil
}
