package replay

import (
	"database/sql"

	"github.com/seambus/seambus/internal/store/inboxstore"
)

// A dead letter with a version lets a higher version pass, because that one replaces it:
//
//  1. The higher version also passes waiting events whose version is not higher than the letter's. They
//     follow it, and are then stale.
//  2. It passes no event without a version, because it does not replace that one.
//  3. The letter then holds nothing. If the higher version fails too, its own letter holds the key.

// maxPassed limits the waiting events that one event passes. Each new version reads them again.
const maxPassed = 100

// stepBehindLetter is [replay.step] for a key whose first event is a dead letter.
func (r *replay) stepBehindLetter(lease inboxstore.Lease, letter *inboxstore.Parked) (more bool, err error) {
	end := func(tx *sql.Tx) error { return r.Store.Lanes.EndReplay(r.taking, tx, lease) }
	version, versioned := r.versionOf(letter.Message)
	if !versioned {
		return false, r.Transact(r.taking, end)
	}
	behind, err := r.Store.Lanes.After(r.taking, r.DB, lease, letter.Sequence, maxPassed+1)
	if err != nil {
		return false, err
	}
	last := letter.Sequence
	for i := range behind {
		switch other, versioned := r.versionOf(behind[i].Message); {
		case versioned && other > version:
			return true, r.Transact(r.taking, func(tx *sql.Tx) error { return r.Store.Lanes.LetPass(r.taking, tx, letter, behind[:i+1]) })
		case !versioned, i == maxPassed:
			return false, r.Transact(r.taking, end)
		}
		last = behind[i].Sequence
	}
	// An event that was parked meanwhile could not make the key due, because the key has a lease.
	err = r.Transact(r.taking, func(tx *sql.Tx) error {
		if _, err := r.Store.Lanes.LockHeld(r.taking, tx, lease.Lane); err != nil {
			return err
		}
		newer, err := r.Store.Lanes.After(r.taking, tx, lease, last, 1)
		if more = len(newer) > 0; err != nil || more {
			return err
		}
		return end(tx)
	})
	return more, err
}
