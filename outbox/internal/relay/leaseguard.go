package relay

import (
	"context"
	"time"

	store "github.com/seambus/seambus/internal/store/outboxstore"
)

// leaseGuard keeps the leases while the relay's loop waits for a silent connection, which may take longer
// than they last. Another relay would otherwise take the ranges, and publish the rows in flight again. The
// guard only keeps other relays away: the loop publishes again after its own next renewal.
type leaseGuard chan term

// term is the result of a renewal by the loop.
type term struct {
	until time.Time
	ttl   time.Duration
}

// maxProlongs is how often the guard prolongs the leases after one renewal. That outlasts the timeout of
// one statement. A relay that fails for longer must lose its ranges.
const maxProlongs = 4

// renewed tells the guard of a renewal. Only the loop calls it.
func (g leaseGuard) renewed(t term) {
	select {
	case <-g:
	default:
	}
	g <- t
}

// run prolongs the leases when only a third of their time is left, and then after each further third.
func (g leaseGuard) run(ctx context.Context, s *store.Store, owner string) {
	var last term
	for prolonged := maxProlongs; ; {
		var due <-chan time.Time
		if prolonged < maxProlongs {
			due = time.After(time.Until(last.until) + time.Duration(prolonged-1)*last.ttl/3)
		}
		select {
		case last = <-g:
			prolonged = 0
		case <-due:
			prolonged++
			_ = s.Leases.Prolong(ctx, owner, last.ttl) // the loop reports the errors of the database
		case <-ctx.Done():
			return
		}
	}
}
