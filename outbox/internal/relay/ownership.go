package relay

import (
	"context"
	"maps"
	"slices"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// The leases decide which rows the pipelines may have in memory. The runner updates them when the leases change.

// maintainLeases renews the leases when this is due, or when a relay has released ranges. It then reads
// the blocked keys again if the ranges have changed or an operator has changed rows. It returns false
// if the relay has no lease and needs none.
func (r *runner) maintainLeases(ctx context.Context, now time.Time, woken bool) (leased bool, err error) {
	l, renewed, ttl := r.leases, false, r.leases.length.nextTTL()
	if !now.Before(l.renewAt()) {
		if !woken && !r.needsLease(now) {
			if found, err := r.pollWithoutLease(ctx); err != nil || !found {
				return false, err
			}
			for _, p := range r.pipelines {
				p.reader.unread = true
			}
		}
		if err := r.renew(ctx, now, ttl); err != nil {
			return false, err
		}
		renewed = true
	}
	changes, err := l.pollChanges(ctx, now)
	if err != nil {
		return false, err
	}
	// The release may have come after the renewal above. Without a renewal now, the rows of these ranges
	// would wait for a third of the TTL.
	if changes.Released != 0 && changes.Released != l.changes.Released {
		if err := r.renew(ctx, now, ttl); err != nil {
			return false, err
		}
		renewed = true
	}
	l.changes.Released = changes.Released
	if !renewed && len(l.claim.Tokens) <= l.claim.Share && changes == l.changes {
		return true, nil
	}
	tokens, surplus := l.divide()
	if !maps.Equal(tokens, l.tokens) || changes != l.changes {
		if err := r.reloadBlockedKeys(ctx, now, tokens); err != nil {
			return false, err
		}
		l.tokens, l.changes = tokens, changes
		r.owned.Store(int64(l.mask())) // before the next read, which finds the rows of earlier notifications
		r.sweeper.newRows = true       // an operator or another relay may have finished rows
	}
	if renewed {
		l.until = now.Add(ttl) // set last, because the waiting rows may have belonged to another relay
		l.length.renewedFor(ttl)
		l.guard.renewed(term{l.until, ttl})
	}
	return true, l.release(ctx, r.withoutRows(surplus))
}

// renew reports the relay's brokers, renews its leases, and acts on its new role.
func (r *runner) renew(ctx context.Context, now time.Time, ttl time.Duration) error {
	l := r.leases
	wasStandby := l.standby()
	l.member.Unreachable = r.unreachable()
	if err := l.renew(ctx, now, ttl); err != nil {
		return err
	}
	r.checkBrokers()
	switch {
	case l.standby() && !wasStandby:
		r.log.Debug("relay on standby")
	case wasStandby && !l.standby():
		r.log.Info("standby relay takes over", "ranges", l.claim.Share)
	}
	return nil
}

// pollWithoutLease is the poll of a relay without leases. A discard makes no row pending, but it releases a key.
func (r *runner) pollWithoutLease(ctx context.Context) (bool, error) {
	for _, p := range r.pipelines {
		if found, err := p.reader.anyPending(ctx); err != nil || found {
			return found, err
		}
	}
	if !r.pipelines.any(func(p *pipeline) bool { return len(p.inFlight.blocked.byKey) > 0 }) {
		return false, nil
	}
	return r.leases.operatorChanged(ctx)
}

// withoutRows returns those of the ranges that have no rows in flight.
func (r *runner) withoutRows(ranges []int) []int {
	if len(ranges) == 0 {
		return nil
	}
	var used store.Mask
	for _, p := range r.pipelines {
		used |= p.inFlight.ranges()
	}
	return slices.DeleteFunc(ranges, func(rng int) bool { return used>>rng&1 == 1 })
}

// keepIdleLease is the number of lease times for which an idle relay keeps its leases, to notice new relays.
const keepIdleLease = 6

// needsLease reports whether the relay must keep its leases. An idle relay that is alone on SQLite
// lets them expire, so that it costs nothing. Rows that only wait for acknowledgements by groups
// may wait for hours. They can be marked as long as no other relay has taken their ranges. So the
// leases may expire if no other relay was seen for some time.
func (r *runner) needsLease(now time.Time) bool {
	hasWork := func(p *pipeline) bool {
		resume := p.reader.heldDueAt()
		return p.busy() || !resume.IsZero() && !resume.After(now)
	}
	switch {
	case r.cfg.Poll > 0, r.store.Shared(), !r.leases.alone(), r.pipelines.any(hasWork):
		return true
	case !r.pipelines.any((*pipeline).hasRows):
		return false
	}
	return r.leases.claim.Absent > 0 || now.Sub(r.workedAt) < keepIdleLease*r.cfg.LeaseTTL
}

// reloadBlockedKeys reads the blocked keys in the ranges of tokens. The relay then reads all rows again
// that it has not sent: some may now belong to another relay, and others may have to be sent first.
func (r *runner) reloadBlockedKeys(ctx context.Context, now time.Time, tokens map[int]int64) error {
	found, err := r.store.Unpublished.Blocked(ctx, maskOf(tokens), r.cfg.HoldKey)
	if err != nil {
		return err
	}
	r.floor.drop() // a failed row may have been made pending by hand, and later rows of its key must not pass it
	for _, p := range r.pipelines {
		p.reader.dropUnsent()
		p.inFlight.outdate(tokens)
		own := slices.DeleteFunc(slices.Clone(found), func(k store.BlockedKey) bool { return !p.topics.Matches(k.Topic) })
		p.inFlight.blocked.learn(own, now, r.cfg.latestRetry(now))
	}
	return nil
}

// leave releases all leases, and forgets the rows that are not sent.
func (r *runner) leave(ctx context.Context) error {
	if err := r.leases.leave(ctx); err != nil {
		return err
	}
	for _, p := range r.pipelines {
		p.reader.dropUnsent()
	}
	return nil
}
