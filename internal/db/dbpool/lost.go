package dbpool

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/flow/clock"
)

// A process has lost its database if the probe knows an outage, or if the route drops packets. In the
// second case calls only time out. That begins no outage, so this file pings the server after a timeout.

// alarm wakes the callers of [Probe.Follow].
type alarm struct {
	raised chan struct{} // closed when since is set
	since  time.Time     // when the failed call began
}

func (s *judge) raise(since time.Time) {
	a := s.alarm.Swap(&alarm{raised: make(chan struct{})})
	a.since = since
	close(a.raised)
}

// Follow calls lost with true when the server has been unavailable or silent for the time after, and with
// false when it answers again. It sends no request while the other calls work. It returns when ctx ends,
// or at once if p is nil.
func (p *Probe) Follow(ctx context.Context, after time.Duration, lost func(bool)) {
	for p != nil && ctx.Err() == nil {
		since, awaitEnd := p.awaitTrouble(ctx)
		if awaitEnd == nil {
			continue
		}
		short, cancel := context.WithDeadline(ctx, since.Add(after))
		awaitEnd(short)
		lasts := short.Err() != nil
		cancel()
		if !lasts || ctx.Err() != nil {
			continue
		}
		lost(true)
		if awaitEnd(ctx); ctx.Err() == nil {
			p.shared.recoverIn(longRecovery)
			lost(false)
		}
	}
}

// awaitTrouble returns when a trouble began, and a function that waits for its end. The function is nil
// after a false alarm.
func (p *Probe) awaitTrouble(ctx context.Context) (since time.Time, awaitEnd func(context.Context)) {
	a := p.shared.alarm.Load()
	if !p.Away() {
		select {
		case <-a.raised:
		case <-ctx.Done():
			return time.Time{}, nil
		}
	}
	if o := p.shared.outage.Load(); o != nil {
		return o.since, func(ctx context.Context) { p.Await(ctx, nil) }
	}
	select {
	case <-a.raised:
	default: // the outage has just ended
		return time.Time{}, nil
	}
	if p.Silent(ctx) {
		return a.since, p.awaitAnswer
	}
	clock.Sleep(ctx, pingPause) // a lock can cause many timeouts
	return time.Time{}, nil
}

func (p *Probe) awaitAnswer(ctx context.Context) {
	for p.silent(ctx) && ctx.Err() == nil {
		clock.Sleep(ctx, probePauseMost)
	}
	p.Await(ctx, nil) // an outage may have begun meanwhile
}

// Silent reports whether the server gives no answer, after a call has timed out. A full pool explains a
// timeout, unless a connection outside it gets no answer either.
func (p *Probe) Silent(ctx context.Context) bool {
	return p != nil && (!p.pool.conns.Full() || p.pool.conns.outsidePing() != nil) && p.silent(ctx)
}

// silent pings the server, and reports whether it has failed to answer.
func (p *Probe) silent(ctx context.Context) bool {
	ping := p.pool.db.PingContext
	if outside := p.pool.conns.outsidePing(); outside != nil && p.pool.conns.Full() {
		ping = outside
	}
	ctx, cancel := context.WithTimeout(ctx, loginPatience)
	defer cancel()
	if err := ping(ctx); err == nil || refusesLogin(err) {
		return false
	}
	p.shared.recoverIn(loginPatience + shortRecovery) // the next ping may take that long
	return true
}

// How long other processes may need after an outage, and after a loss, until they have noticed its end and
// caught up.
const shortRecovery, longRecovery = 3 * probePauseMost, 30 * time.Second

func (s *judge) recoverIn(d time.Duration) {
	at := time.Now().Add(d)
	for old := s.recovered.Load(); (old == nil || old.Before(at)) && !s.recovered.CompareAndSwap(old, &at); {
		old = s.recovered.Load()
	}
}

// Recovering reports whether this process has just had trouble with the server, so that other processes may
// still be catching up.
func (p *Probe) Recovering() bool {
	if p == nil {
		return false
	}
	at := p.shared.recovered.Load()
	return at != nil && time.Now().Before(*at)
}
