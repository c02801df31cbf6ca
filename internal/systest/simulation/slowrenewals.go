package simulation

import (
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

const leaseTTL = 3 * time.Second // of the relays

// slowRenewals makes the relays' renewals take over half of a lease, or more than all of it. So leases
// expire and get longer, while events are recorded and the next steps run. In virtual time statements
// cannot pause, so only the events are recorded.
type slowRenewals struct {
	Take   time.Duration
	Writes []writes
}

// drawSlowRenewals inserts one such step into a plan.
func drawSlowRenewals(d dice, offer func(name string, percent int)) {
	offer("slow-renewals", 10)
	s := slowRenewals{Take: oneOf(d, leaseTTL*6/10, leaseTTL*11/10)}
	for range 6 {
		s.Writes = append(s.Writes, drawWrites(d, drawRecord))
	}
	if p := d.plan; p.has("slow-renewals") {
		p.steps = slices.Insert(p.steps, d.below(len(p.steps)+1), step(s))
	}
}

// slowness is the latest time of slow renewals.
type slowness struct {
	until model.Time
	take  time.Duration
}

func (s slowRenewals) run(w *world) {
	w.slow.Store(&slowness{w.now() + 3*leaseTTL, s.Take})
	for _, each := range s.Writes {
		await.Work(leaseTTL / 3)
		each.run(w)
	}
}

// renewalPause returns how long a statement waits because it reads the leases for a renewal.
func (w *world) renewalPause(text string) time.Duration {
	if s := w.slow.Load(); s != nil && w.now() < s.until && strings.Contains(text, "seambus_outbox_leases") && strings.Contains(text, "range_id, owner") {
		return s.take
	}
	return 0
}
