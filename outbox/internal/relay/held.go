package relay

import (
	"context"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

const (
	heldPage       = 100 // maximum number of held rows that are read at once for a key, unless it has a backlog
	maxResumedKeys = 20  // maximum number of keys whose held rows are read in one round of loop
)

// heldDueAt returns the time at which held rows may continue, or zero if none may. It returns
// zero until pending rows have been read, because these may have to be sent first.
func (r *reader) heldDueAt() time.Time {
	if r.readTo == 0 || r.heldCapacity() <= 0 {
		return time.Time{}
	}
	return r.inFlight.blocked.resumeAt
}

// heldCapacity returns how many held rows the relay may read. They leave room for pending rows.
func (r *reader) heldCapacity() int {
	free := r.cfg.InFlight - len(r.inFlight.rows)
	if r.unread {
		free /= 2
	}
	return min(free, r.cfg.InFlight-r.cfg.InFlight/8-r.inFlight.backlogs.rows)
}

// readHeld puts the next held rows into their lanes, for all keys that are due.
func (r *reader) readHeld(ctx context.Context, now time.Time) error {
	if at := r.heldDueAt(); at.IsZero() || at.After(now) {
		return nil
	}
	var rows []*store.Row
	var next time.Time
	asked, room := 0, page{rows: r.heldCapacity(), bytes: maxBytes/2 - r.inFlight.lanes.bytes}
	for k, b := range r.inFlight.blocked.byKey {
		wanted := b.wants(k, &r.inFlight.backlogs, &r.inFlight.lanes, r.cfg.InFlight)
		if wanted == 0 || r.subscriptions.awaits(k.topic, now) {
			continue // resumeAt is set again when this condition ends
		}
		if !b.due.After(now) && asked < maxResumedKeys && len(rows) < room.rows {
			asked++
			held := page{rows: min(wanted, room.rows-len(rows)), bytes: room.bytes}
			if err := r.nextHeld(ctx, k, b, &held, now); err != nil {
				return err
			}
			rows, room.bytes = append(rows, held.found...), held.bytes
			waitsForLane := len(held.found) > 0 && k.key != "" && !b.backlog
			if waitsForLane || r.inFlight.blocked.byKey[k] == nil || b.failed {
				continue
			}
		}
		next = earliest(next, b.due)
	}
	return r.resume(ctx, rows, next)
}

// wants returns how many held rows of the key k may be read now. A key with a backlog fills up its share
// of the room when half of it is free.
func (b *blockedKey) wants(k laneKey, backlogs *backlogs, lanes *lanes, inFlight int) int {
	share, has := backlogs.share(k, inFlight/2), backlogs.byKey[k]
	switch {
	case k.key != "" && (b.failed || b.unwritten > 0):
		return 0
	case !b.backlog && k.key != "" && lanes.byKey[k] != nil:
		return 0
	case !b.backlog:
		return heldPage
	case 2*has > share, has > 0 && lanes.bytes >= maxBytes/2:
		return 0
	}
	return share - has
}

// page collects held rows up to a number of rows and of bytes. It takes the first row in any case.
type page struct {
	found       []*store.Row
	rows, bytes int
}

func (p *page) full() bool { return len(p.found) >= p.rows || len(p.found) > 0 && p.bytes <= 0 }

func (p *page) add(row *store.Row) {
	p.found = append(p.found, row)
	p.bytes -= len(row.Payload)
}

// neverFailed reports whether each attempt of a row has published it.
func neverFailed(row *store.Row) bool { return row.Attempts <= row.Generation }

// resume puts rows into their lanes, unless an operator has changed rows. Other keys are due at next.
func (r *reader) resume(ctx context.Context, rows []*store.Row, next time.Time) error {
	if len(rows) > 0 {
		if changed, err := r.leases.operatorChanged(ctx); err != nil || changed {
			return err
		}
	}
	r.inFlight.blocked.resumeAt = next
	for _, row := range rows {
		k, it := keyOf(row), r.inFlight.take(row, &r.leases.lease)
		if it == nil {
			if k.key != "" { // another relay has the key now
				delete(r.inFlight.blocked.byKey, k)
			}
			continue
		}
		r.inFlight.backlogs.add(it)
		r.inFlight.lanes.add(it)
		if b := r.inFlight.blocked.byKey[k]; b != nil {
			b.taken = max(b.taken, row.Seq)
		}
	}
	return nil
}

// nextHeld adds the next held rows of a blocked key to p. If the key has no held rows left, nextHeld
// unblocks it.
func (r *reader) nextHeld(ctx context.Context, k laneKey, b *blockedKey, p *page, now time.Time) error {
	if k.key == "" {
		return r.nextHeldKeyless(ctx, k, b, p, now)
	}
	empty := true
	err := r.rows.Waiting(ctx, k.topic, k.key, b.taken, r.cfg.HoldKey, func(row *store.Row) bool {
		due := retryAt(row, now, r.cfg.latestRetry(now))
		switch {
		case r.inFlight.rows[row.Seq] != nil: // already in flight
			return true
		case row.State == store.Failed:
			b.first, b.failed, b.backlog = row.Seq, true, false
		case due.After(now):
			b.first, b.due = row.Seq, due
		case (row.Seq <= r.readTo || r.inFlight.backlogs.hasRead(k.topic, row.Seq)) && !p.full():
			p.add(row)
			return true
		case len(p.found) == 0: // there may be earlier rows that are still pending
			b.due = now.Add(shortPause)
		}
		empty = false
		return false
	})
	switch {
	case err != nil:
	case len(p.found) > 0:
		b.backlog = neverFailed(p.found[0]) && !b.failed
	case !empty:
	case b.backlog && r.readTo < r.inFlight.backlogs.awaited:
		b.due = now.Add(shortPause)
	case b.taken > 0: // only a search from the beginning unblocks the key
		b.taken = 0
	default:
		delete(r.inFlight.blocked.byKey, k)
	}
	return err
}

// nextHeldKeyless is nextHeld for the rows without a key.
func (r *reader) nextHeldKeyless(ctx context.Context, k laneKey, b *blockedKey, p *page, now time.Time) error {
	rows := keylessRows{r.store, k.topic, r.leases.mask(), r.inFlight.rows, now, r.cfg.latestRetry(now)}
	awaits := b.backlog && r.readTo < r.inFlight.backlogs.awaited
	atEnd, err := rows.next(ctx, b, p, !awaits)
	if err != nil {
		return err
	}
	hasMore := p.full() && neverFailed(p.found[len(p.found)-1])
	b.backlog = hasMore || awaits || b.backlog && !atEnd && !p.full()
	switch {
	case hasMore, !atEnd && !p.full():
		b.due = now
	case b.backlog, p.full():
		b.due = now.Add(shortPause)
	case len(p.found) > 0: // an error may still keep them from their lane
		b.due = earliest(b.retry, now.Add(shortPause))
	case !b.retry.IsZero():
		b.due = b.retry
	default:
		delete(r.inFlight.blocked.byKey, k)
	}
	return nil
}

// latestRetry returns a time that is later than any retry that a backoff can set.
func (c *Config) latestRetry(now time.Time) time.Time { return now.Add(2 * c.MaxBackoff) }

// retryAt returns when a held row may be sent. If that time is later than any backoff allows, the
// clock was set back, and the row may be sent now. This does not apply to rows without an attempt:
// another program may have written them with any start time.
func retryAt(row *store.Row, now, latest time.Time) time.Time {
	if row.Attempts > 0 && row.Available.After(latest) {
		return now
	}
	return row.Available
}
