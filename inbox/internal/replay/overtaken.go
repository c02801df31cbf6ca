package replay

import (
	"cmp"
	"database/sql"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// stepUnordered is [replay.step] on a transport without order. There head may fail until another event
// of its key is handled, so the events behind it get a turn. Older ones come before head. Newer ones
// come only after it has failed again, or before its last attempt, so a short fault changes no order.
func (r *replay) stepUnordered(lease inboxstore.Lease, head *inboxstore.Parked, renew <-chan time.Time) (more bool, err error) {
	older := func(p *inboxstore.Parked) bool { return compareAge(p, head) <= 0 }
	// A higher version would make head stale.
	newer := func(p *inboxstore.Parked) bool { return !older(p) && compareVersions(p, head) == 0 }
	lastChance := head.Waiting.Yields && head.Waiting.Final
	before := func(p *inboxstore.Parked) bool { return older(p) || lastChance && newer(p) }
	if err := r.replayBehind(lease, head, before, renew); err != nil {
		return false, err
	}
	acked, failed, delay := r.deliver(lease, head, renew)
	if acked != nil {
		return true, r.remove(head, acked)
	}
	due := time.Now().Add(delay)
	if failed != nil && failed.Yields {
		err = r.replayBehind(lease, head, newer, renew)
	}
	return false, cmp.Or(r.wait(lease, head, failed, max(time.Until(due), 0)), err)
}

// replayBehind tries the due events behind head that may pass it, the oldest first.
func (r *replay) replayBehind(lease inboxstore.Lease, head *inboxstore.Parked, passes func(*inboxstore.Parked) bool, renew <-chan time.Time) error {
	all, err := lease.Behind(r.taking, r.Store, head)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(p inboxstore.Parked) bool { return !isDue(&p) || !passes(&p) })
	slices.SortStableFunc(all, func(a, b inboxstore.Parked) int { return compareAge(&a, &b) })
	for i := range all {
		switch acked, failed, _ := r.deliver(lease, &all[i], renew); {
		case acked != nil:
			err = r.remove(&all[i], acked)
		case failed != nil:
			err = r.noteFailure(&all[i], failed)
		}
		if err := cmp.Or(err, r.taking.Err()); err != nil {
			return err
		}
	}
	return nil
}

// compareAge is negative if a is older than b, and zero if their order is unknown.
func compareAge(a, b *inboxstore.Parked) int {
	x, errX := event.FromMessage(a.Message)
	y, errY := event.FromMessage(b.Message)
	if errX != nil || errY != nil {
		return 0
	}
	return cmp.Or(compareVersions(a, b), x.Time.Compare(y.Time))
}

// compareVersions is zero unless both events have a version.
func compareVersions(a, b *inboxstore.Parked) int {
	x, errX := event.FromMessage(a.Message)
	y, errY := event.FromMessage(b.Message)
	if errX != nil || errY != nil || !x.HasVersion || !y.HasVersion {
		return 0
	}
	return cmp.Compare(x.Version, y.Version)
}

// noteFailure stores the failure of p, and keeps the lease.
func (r *replay) noteFailure(p *inboxstore.Parked, failed *consume.Waiting) error {
	return r.Transact(r.writing, func(tx *sql.Tx) error {
		if held, err := r.Store.LockHeld(r.writing, tx, p.In()); err != nil || !held {
			return err
		}
		if err := r.Store.CheckServer(r.writing, tx, p.Server); err != nil {
			return err
		}
		return r.Store.NoteWaiting(r.writing, tx, p.Sequence, p.Revision, failed)
	})
}
