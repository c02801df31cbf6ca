package relay

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dialect"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// standby reports whether other relays are active, and this one has no range.
func (l *lease) standby() bool {
	return l.claim.Relays > 0 && l.claim.Share == 0 && len(l.claim.Tokens) == 0
}

// standbyRound is the round of a relay on standby. It reads no rows: it only renews its membership, and
// watches for released or expired leases.
func (r *runner) standbyRound(ctx context.Context, now time.Time) (next time.Time, err error) {
	if _, err := r.maintainLeases(ctx, now, true); err != nil || !r.leases.standby() {
		return now, err
	}
	// Failures from its time as the active relay are now another relay's to report.
	r.failing.Clear()
	r.stalls.schedule.Worked()
	// Only a probe closes a circuit breaker, and a standby sends none. While a broker is still lost, the
	// breaker stays open, so that the backoff between handovers continues to grow.
	if !r.leases.claim.BrokerLost {
		for _, p := range r.pipelines {
			p.breaker.outage = outage{}
		}
	}
	next = r.leases.renewAt()
	// A relay that releases ranges sends a notification, but a custom listener cannot pass on its content.
	if !r.cfg.Hints.Listening() || r.cfg.Listener.Func != nil {
		next = earliest(next, r.leases.polledAt.Add(max(r.cfg.Poll, changesEvery)))
	}
	return next, nil
}

// reachability is the result of the last ping of a destination. All relays ping while one of them reports
// a lost broker, so that it hands its keys only to a relay that is better off.
type reachability struct {
	running bool
	checked bool
	failed  bool
}

// checkBrokers pings each destination in the background, or forgets the results if no broker is lost.
func (r *runner) checkBrokers() {
	wanted := r.leases.claim.BrokerLost && r.leases.claim.Relays > 1
	for _, p := range r.pipelines {
		if !wanted {
			p.reach.checked = false
		}
		if !wanted || p.reach.running {
			continue
		}
		p.reach.running = true
		r.tasks.start(func() func() {
			ctx, cancel := context.WithTimeout(r.tasks.stopping, broker.Patience)
			defer cancel()
			err := broker.Together(p.brokers, func(t broker.Transport) error { return t.Ping(ctx) })
			return func() { p.reach = reachability{checked: true, failed: isOutage(err)} }
		})
	}
}

// isOutage reports whether a ping has not reached the broker. Ping also reports problems of subscriptions,
// which do not keep a relay from publishing.
func isOutage(err error) bool {
	return errors.Is(err, transport.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) || dialect.TroubleOf(err) != dialect.NoTrouble
}

// unreachable returns the relay's [store.Member.Unreachable]. A circuit breaker counts only while the relay has
// ranges, because it cannot probe otherwise.
func (r *runner) unreachable() int {
	n, checked := 0, true
	for _, p := range r.pipelines {
		if p.reach.checked && p.reach.failed || p.paused() && len(r.leases.claim.Tokens) > 0 {
			n++
		}
		checked = checked && p.reach.checked
	}
	if n == 0 && !checked {
		return store.NotChecked
	}
	return n
}
