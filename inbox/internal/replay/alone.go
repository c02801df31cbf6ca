package replay

import (
	"cmp"
	"database/sql"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// On a transport without order, a failing event waits alone. It stays in the lane of its key, so the
// lease still lets only one event of the key run at a time. Only a higher version waits for it.

// stepUnordered is [replay.step] for a lane whose first event waits alone. It delivers each event that
// is due.
func (r *replay) stepUnordered(lease inboxstore.Lease, renew <-chan time.Time) (more bool, err error) {
	places, err := r.Store.Lanes.Places(r.taking, r.DB, lease)
	if err != nil {
		return false, err
	}
	free, later := inboxstore.SplitByVersion(places)
	// The event that has been due for longest goes first, so the probes of an outage reach each event.
	slices.SortStableFunc(free, func(a, b inboxstore.Place) int { return cmp.Compare(a.DueIn, b.DueIn) })

	postponed := make(map[inboxstore.First]time.Time) // these have not reached the handler, so nothing is stored
	versionWaits := false
	for i, place := range slices.Concat(free, later) {
		if versionWaits && i >= len(free) {
			break
		}
		if place.DueIn > dueWithin {
			versionWaits = versionWaits || place.Versioned
			continue
		}
		p, found, err := r.Store.Lanes.At(r.taking, lease, place)
		if err != nil {
			return false, err
		}
		if !found {
			break
		}
		acked, failed, delay := r.deliver(lease, &p, renew)
		versionWaits = versionWaits || place.Versioned && acked == nil
		switch {
		case acked != nil:
			more, err = true, r.remove(&p, acked)
		case failed != nil:
			err = r.noteFailure(lease, &p, failed)
		default:
			postponed[place.First] = time.Now().Add(delay)
		}
		if err != nil {
			return false, err
		}
	}
	if more {
		return true, nil
	}
	return false, r.Transact(r.writing, func(tx *sql.Tx) error { return r.Store.Delays.WaitForNext(r.writing, tx, lease, postponed) })
}

// noteFailure stores the failure of p, and keeps the lease.
func (r *replay) noteFailure(lease inboxstore.Lease, p *inboxstore.Parked, failed *consume.Waiting) error {
	return r.Transact(r.writing, func(tx *sql.Tx) error { return r.Store.Delays.NoteFailure(r.writing, tx, lease, p, failed) })
}
