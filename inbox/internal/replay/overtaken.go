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

// On a transport without order, an event may fail until another event of its key is handled. So the
// events of a key take turns in rounds, one round for each attempt of its oldest event:
//
//  1. The oldest event goes first, so it is not passed when an outage has ended between two rounds.
//  2. If it has failed, the other events try to pass it. They also do before its last attempt.
//  3. An event that fails to pass pauses. It uses an attempt if the oldest event has used one, and keeps
//     half of its attempts for its own turn. It keeps only one if the oldest event would otherwise be given up.

// The pause after a failed pass grows by a factor of four, from minPassPause to maxPassPause.
const (
	minPassPause = 5 * time.Second
	maxPassPause = 5 * time.Minute
)

// stepUnordered is [replay.step] on a transport without order: it makes one round. head is the event that
// was stored first. It is due.
func (r *replay) stepUnordered(lease inboxstore.Lease, head *inboxstore.Parked, renew <-chan time.Time) (more bool, err error) {
	behind, err := lease.Behind(r.taking, r.Store, head)
	if err != nil {
		return false, err
	}
	first, others := lineUp(head, behind)
	if !isDue(first) {
		return false, r.wait(lease, head, nil, first.Waiting.Due.Sub(first.Read))
	}
	if first.Waiting != nil && first.Waiting.Final {
		others = slices.DeleteFunc(others, isEmpty)
		left, err := r.pass(lease, others, consume.Turn{}, renew)
		if err == nil && len(left) < len(others) { // each of them may have needed a newer one
			left = slices.DeleteFunc(left, func(p *inboxstore.Parked) bool { return isEmpty(p) || !p.Waiting.BySchedule })
			slices.Reverse(left)
			_, err = r.pass(lease, left, consume.Turn{}, renew)
		}
		if err != nil {
			return false, err
		}
		others = nil
	}
	if !isSpent(first) { // otherwise few rounds are left
		others = slices.DeleteFunc(others, pauses)
	}
	slices.SortStableFunc(others, func(a, b *inboxstore.Parked) int { return cmp.Compare(passes(a), passes(b)) })
	acked, failed, delay := r.deliver(lease, first, consume.Turn{Leads: len(others) > 0 && passes(others[0]) == 0}, renew)
	if acked != nil {
		return true, r.remove(first, acked)
	}
	due := time.Now().Add(delay)
	if failed != nil {
		turn, waits := consume.Turn{Follows: true}, isSpent
		if failed.Attempts <= attempts(first) {
			turn.Free, waits = true, pauses
		}
		_, err = r.pass(lease, slices.DeleteFunc(others, waits), turn, renew)
	}
	if failed != nil && first != head {
		failed, err = nil, cmp.Or(r.noteFailure(first, failed), err)
	}
	return false, cmp.Or(r.wait(lease, head, failed, max(time.Until(due), 0)), err)
}

// lineUp returns the oldest event, and the events that may pass it, from old to new.
func lineUp(head *inboxstore.Parked, behind []inboxstore.Parked) (first *inboxstore.Parked, others []*inboxstore.Parked) {
	all := []*inboxstore.Parked{head}
	for i := range behind {
		if isDue(&behind[i]) || head.Waiting.Hurry() == 0 { // an operator's request waits for no other event
			all = append(all, &behind[i])
		}
	}
	slices.SortStableFunc(all, compareAge)
	first = all[0]
	others = slices.DeleteFunc(all[1:], func(p *inboxstore.Parked) bool {
		if p.Waiting.Hurry() != 0 { // an operator has asked for this attempt
			return false
		}
		// A higher version would make first stale.
		return !isDue(p) || compareVersions(p, first) > 0
	})
	return first, others
}

// attempts returns how many attempts p has used.
func attempts(p *inboxstore.Parked) int {
	if p.Waiting == nil {
		return 0
	}
	return p.Waiting.Attempts
}

// passes returns how often p has failed to pass.
func passes(p *inboxstore.Parked) int {
	if p.Waiting == nil {
		return 0
	}
	return p.Waiting.Passes
}

// isEmpty and isSpent are false if an operator has asked for an attempt.
func isEmpty(p *inboxstore.Parked) bool { return isSpent(p) && p.Waiting.Empty }

func isSpent(p *inboxstore.Parked) bool {
	return p.Waiting != nil && p.Waiting.Spent && p.Waiting.Hurry() == 0
}

// pauses reports whether it is too early for p to try to pass again.
func pauses(p *inboxstore.Parked) bool {
	n := passes(p)
	return n > 0 && p.Read.Sub(p.Waiting.Due) < min(minPassPause<<(2*min(n-1, 4)), maxPassPause)
}

// pass tries events ahead of their key's oldest one. turn.Follows is true if that event has just failed,
// which may repeat for hours. Then pass ends when an event fails again, so that the calls in a round do not
// grow with the waiting events. If it has tried all events, it returns those that have failed.
func (r *replay) pass(lease inboxstore.Lease, all []*inboxstore.Parked, turn consume.Turn, renew <-chan time.Time) (left []*inboxstore.Parked, err error) {
	afterFailure := turn.Follows
	for i, p := range all {
		turn.Passing, turn.Follows = true, afterFailure && i == 0
		switch acked, failed, _ := r.deliver(lease, p, turn, renew); {
		case acked != nil:
			err = r.remove(p, acked)
		case failed == nil: // the handler was not asked, for example during an outage
			return nil, nil
		case afterFailure && passes(p) > 0:
			return nil, r.noteFailure(p, failed)
		default:
			err = r.noteFailure(p, failed)
			p.Waiting, p.Message = failed, p.Message.Copy() // a message can be nacked only once
			left = append(left, p)
		}
		if err := cmp.Or(err, r.taking.Err()); err != nil {
			return nil, err
		}
	}
	return left, nil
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
