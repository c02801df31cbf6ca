package relay

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// longestProbe limits the time between two tries of an unavailable broker or topic.
const longestProbe = 10 * time.Second

// longestAside limits the time for which a relay without a broker leaves its keys to other relays.
const longestAside = 5 * time.Minute

// breaker is a circuit breaker. It opens when a call finds the broker unavailable. While it is
// open, the relay sends single rows as probes and counts no attempts. Any answer of the broker
// closes it; see settle.
type breaker struct {
	*common
	outage
}

// outage is the state of the breaker. An answer of the broker resets it.
type outage struct {
	delay  time.Duration // time between two probes; zero while the broker is available
	until  time.Time     // nothing is sent before this time
	since  time.Time
	probed bool // a probe has failed since the relay last took leases

	aside      time.Duration // how long the relay last left its keys to others
	asideUntil time.Time
	recountAt  time.Time // when the relay next checks that another relay is left
}

func (b *breaker) isOpen() bool { return b.delay > 0 }

// isUnavailable reports whether err is about the broker or the shutdown, and not about the row.
func isUnavailable(ctx context.Context, err error) bool {
	return errors.Is(err, transport.ErrUnavailable) || errors.Is(err, transport.ErrClosed) ||
		ctx.Err() != nil && errors.Is(err, ctx.Err())
}

// open opens the circuit breaker. After a failed probe it doubles the time to the next one.
func (b *breaker) open(probe bool, err error) {
	b.count.unavailable.Store(new(time.Now()))
	switch {
	case b.delay == 0:
		b.delay, b.since = min(b.cfg.FirstBackoff, longestProbe), time.Now()
		b.count.paused.Store(true)
		b.logPause(err)
	case probe:
		b.probed = true
		b.delay = min(2*b.delay, longestProbe)
	default:
		return
	}
	b.until = time.Now().Add(jitter(b.delay))
}

func (b *breaker) logPause(err error) {
	if db := stall.DatabaseOf(b.transport); db != nil && metFullPool(dbpool.Of(db).Connections(), err) {
		b.log.Warn("pool is full, relay paused", "error", errtext.Clean(err), "remedy", stall.FullPoolRemedy)
		return
	}
	b.log.Warn("broker unavailable, relay paused", "error", errtext.Clean(err))
}

func (b *breaker) close() {
	b.outage = outage{}
	b.count.paused.Store(false)
	b.log.Info("broker available again, relay resumed")
}

// mustStandAside reports whether the relay must leave its keys to others. relays counts it too.
func (b *breaker) mustStandAside(now time.Time, relays int) bool {
	return b.isOpen() && b.probed && now.Sub(b.since) >= b.cfg.LeaseTTL && relays > 1
}

// beginAside notes that the relay has left its keys. It returns when to call stayAside.
func (b *breaker) beginAside(now time.Time) time.Time {
	ttl := b.cfg.LeaseTTL
	b.probed, b.aside = false, min(max(2*b.aside, ttl), longestAside)
	b.asideUntil = now.Add(jitter(b.aside))
	b.log.Warn("broker unavailable, keys left to other relays", "until", b.asideUntil)
	b.recountAt = now.Add(jitter(ttl / 2))
	return b.recountAt
}

// stayAside returns until when the relay stays without keys, or zero if no other relay is left.
func (b *breaker) stayAside(ctx context.Context, now time.Time) (until time.Time, err error) {
	if !now.Before(b.recountAt) {
		if live, err := b.store.Leases.LiveRelays(ctx); err != nil {
			return time.Time{}, err
		} else if live == 0 {
			b.asideUntil = time.Time{}
			return time.Time{}, nil
		}
		b.recountAt = now.Add(jitter(b.cfg.LeaseTTL / 2))
	}
	return earliest(b.recountAt, b.asideUntil), nil
}
