package relay

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/observe/stall"
)

// A lease counts from the start of the round that renews it, and the relay publishes only while the
// lease lasts. That round has about ten statements, and it waits for the renewals of other relays,
// because each one locks all leases. If it took longer than the lease each time, the relays would
// only renew and take ranges from each other. So a relay whose rounds are slow takes longer leases.

const (
	maxTTLFactor = 8 // the longest lease, in multiples of the configured TTL; it limits the wait after a crash
	slowRemedy   = "raise the lease TTL, run fewer relays, or give the database and this process more capacity; " +
		"on SQLite, a slow handler may have the write lock"
)

// leaseLength is for how long the relay takes its leases.
type leaseLength struct {
	log        *slog.Logger
	stall      *stall.Watch
	configured time.Duration

	ttl     time.Duration // of the last renewal
	slowest time.Duration // of the rounds since then that had no error
}

// nextTTL returns the TTL for a renewal. It at most doubles, so a single long pause changes little.
func (l *leaseLength) nextTTL() time.Duration {
	switch {
	case l.slowest > l.ttl/2 && l.ttl/l.configured < maxTTLFactor:
		return 2 * l.ttl
	case l.slowest < l.ttl/8 && l.ttl > l.configured:
		return l.ttl / 2
	}
	return l.ttl
}

// renewedFor notes the TTL of a renewal.
func (l *leaseLength) renewedFor(ttl time.Duration) {
	switch {
	case ttl > l.ttl:
		l.log.Warn("relay is slow, lease TTL extended", "took", l.slowest.Round(time.Millisecond), "lease", ttl, "remedy", slowRemedy)
	case ttl < l.ttl && ttl == l.configured:
		l.log.Info("relay has recovered, lease TTL restored", "lease", ttl)
	}
	l.ttl, l.slowest = ttl, 0
}

// roundEnded notes how long a round without an error took. It reports a round that even the longest
// lease does not outlast.
func (l *leaseLength) roundEnded(began time.Time) {
	took := time.Since(began)
	l.slowest = max(l.slowest, took)
	if took < l.ttl || l.ttl/l.configured < maxTTLFactor {
		l.stall.Worked()
		return
	}
	const failure = "leases expire before the relay can publish"
	took = took.Round(time.Millisecond)
	l.log.Warn(failure, "took", took, "lease", l.ttl, "remedy", slowRemedy)
	l.stall.Failed(began, fmt.Errorf("%s: its statements took %v, and its longest lease is %v; %s", failure, took, l.ttl, slowRemedy))
}
