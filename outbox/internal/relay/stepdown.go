package relay

import (
	"context"
	"time"
)

// maxStepDown limits how long a relay that has lost a broker leaves its keys to other relays.
const maxStepDown = 5 * time.Minute

// stepDown is the exponential backoff of a relay that has handed over its keys because it has lost a broker.
type stepDown struct {
	delay     time.Duration // of the last handover; zero once all brokers are available
	until     time.Time     // the relay joins the others again then
	recountAt time.Time     // when it next checks that another relay is left
}

// lost reports whether the pipeline's broker has been unavailable for a whole lease TTL.
func (p *pipeline) lost() bool { return p.breaker.openFor(time.Now(), p.sender.cfg.LeaseTTL) }

// awaitsAcks reports whether a non-durable transport has accepted rows that a group has not acknowledged.
func (p *pipeline) awaitsAcks() bool {
	return !p.sender.durable && p.inFlight.anyRow(func(it *item) bool { return it.sent && !it.acked })
}

// mustStepDown reports whether the relay has lost a broker that another relay can reach.
func (r *runner) mustStepDown() bool {
	return r.leases.claim.Successor && len(r.leases.claim.Tokens) > 0 && r.pipelines.any((*pipeline).lost)
}

// drains reports whether a pipeline must start no further call, because the relay can step down only when
// none is running. A probe may take long to fail, so the healthy brokers continue until it has.
func (r *runner) drains(p *pipeline) bool {
	switch {
	case !r.mustStepDown() || r.pipelines.any((*pipeline).awaitsAcks):
		return false
	case p.lost():
		return true
	}
	return !r.pipelines.any(func(other *pipeline) bool { return other.lost() && other.calling() })
}

// stepDownIfDue hands all keys to the other relays if this one has lost a broker. It returns a time until
// which the relay does nothing, or zero.
func (r *runner) stepDownIfDue(ctx context.Context, now time.Time) (until time.Time, err error) {
	d, ttl := &r.stepDown, r.cfg.LeaseTTL
	if now.Before(d.until) {
		return r.stayDown(ctx, now)
	}
	if !r.pipelines.any((*pipeline).paused) {
		d.delay = 0
	}
	unmarked := func(p *pipeline) bool {
		return p.calling() || p.unwritten() || len(p.inFlight.rows) > p.inFlight.lanes.rows
	}
	if !r.mustStepDown() || r.pipelines.any(unmarked) {
		return time.Time{}, nil
	}
	if err := r.leave(ctx); err != nil {
		return time.Time{}, err
	}
	for _, p := range r.pipelines {
		p.breaker.probed = false
	}
	d.delay = min(max(2*d.delay, ttl), maxStepDown)
	d.until, d.recountAt = now.Add(jitter(d.delay)), now.Add(jitter(ttl/2))
	r.log.Warn("broker unavailable, keys left to other relays", "until", d.until)
	return d.recountAt, nil
}

// forgetEndedOutages closes the breakers that are still open from before a handover, if the relay has
// its keys back and no row waits. Another relay has then published the rows, and none is left for a probe.
func (r *runner) forgetEndedOutages() {
	if r.stepDown.delay == 0 || len(r.leases.claim.Tokens) == 0 {
		return
	}
	for _, p := range r.pipelines {
		if !p.breaker.probed && !p.hasRows() {
			p.breaker.outage = outage{}
		}
	}
}

// stayDown returns until when the relay stays without keys, or zero if no other relay is left. Several
// relays may leave at once, and one must continue.
func (r *runner) stayDown(ctx context.Context, now time.Time) (until time.Time, err error) {
	d := &r.stepDown
	if !now.Before(d.recountAt) {
		if live, err := r.store.Leases.LiveRelays(ctx); err != nil {
			return time.Time{}, err
		} else if live == 0 {
			d.until = time.Time{}
			return time.Time{}, nil
		}
		d.recountAt = now.Add(jitter(r.cfg.LeaseTTL / 2))
	}
	return earliest(d.recountAt, d.until), nil
}
