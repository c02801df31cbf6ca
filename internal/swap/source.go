package swap

import (
	"slices"
	"time"

	"github.com/seambus/seambus/internal/broker"
)

// If both transports have an event, one of them is its source. Members need no lock, because they agree on it:
//
//   - It is the new transport while a member runs that reads only there. Such members renew a lease,
//     [Progress.LeftUntil], so the start of another member changes nothing.
//   - Otherwise it is the old one, which the members from before the change read too.
//
// An event that was sent during the lease keeps its source a little longer, so the way back repeats no call.

const (
	leaseLasts = 30 * time.Second
	renewEvery = 5 * time.Second
	// leaseTail is how long after the lease the new transport may finish its events. It is limited, because
	// that transport may be the reason for the way back.
	leaseTail = time.Minute
)

// source returns the transport that delivers the event of a message with a copy.
func (p *Progress) source(m mark) string {
	left := p.Left
	if p.LeftUntil != 0 {
		end := time.UnixMicro(p.LeftUntil)
		left = time.Now().Before(end) || m.sent.Before(end) && time.Since(end) < leaseTail
	}
	if left && p.Waits() == nil && slices.Contains(p.Open, m.Change) {
		return p.Transport
	}
	return p.From
}

// hasLeft reports whether a member with this route reads only the new transport of the change.
func (p *Progress) hasLeft(want broker.Route) bool {
	return p.From != "" && want == broker.Route{Transport: p.Transport}
}

// keepSource renews or ends the lease for a running member. retention is that of its inbox.
//
// The lease gives way to a lasting Left when the change is over, so that the renewals end: a producer has
// dropped the old transport, or more time has passed than a change may take.
func (p *Progress) keepSource(want broker.Route, retention time.Duration) {
	now, end := time.Now(), time.UnixMicro(p.LeftUntil)
	switch {
	case !p.hasLeft(want):
		if p.LeftUntil != 0 && now.After(end) {
			p.Left = false // the status reads Left without the lease
		}
	case p.dropped() || now.Sub(time.UnixMicro(max(p.Entered, p.Passed))) > retention:
		p.Left, p.LeftUntil = true, 0
	case end.Sub(now) <= leaseLasts-renewEvery:
		p.Left, p.LeftUntil = true, now.Add(leaseLasts).UnixMicro()
	}
}

// dropped reports whether a producer is known to have dropped the old transport of this change.
func (p *Progress) dropped() bool {
	return p.Dropped || slices.ContainsFunc(p.Ended, func(e Ending) bool { return e.From == p.From && e.To == p.Transport })
}
