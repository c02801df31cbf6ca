package relay

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/observe/stall"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

// maxProbeInterval limits the time between two probes of an unavailable broker or topic.
const maxProbeInterval = 10 * time.Second

// breaker is the circuit breaker of one broker. It opens when a call finds the broker unavailable. While
// it is open, the pipeline sends single rows as probes and counts no attempts. Any answer from the broker
// closes it; see [sender.settle].
type breaker struct {
	outage

	log        *slog.Logger
	transport  transport.Transport // only for advice in the log
	count      *counters
	firstDelay time.Duration

	// suspects has the topics whose probes failed in the last outage, until they accept a row.
	suspects map[string]bool
}

// outage is the state of an open breaker.
type outage struct {
	delay  time.Duration // between two probes; zero while the broker is available
	until  time.Time     // nothing is sent before this time
	since  time.Time
	probed bool // a probe has failed since the relay last acquired leases

	probes map[string]time.Time // when each topic was last probed
	failed map[string]bool      // topics whose probes have failed
}

func (r *runner) newBreaker(name string) *breaker {
	b := &breaker{log: r.log, transport: r.transport, count: &r.count, firstDelay: min(r.cfg.InitialBackoff, maxProbeInterval)}
	if name != "" {
		b.log = b.log.With("transport", name)
	}
	return b
}

func (b *breaker) isOpen() bool { return b.delay > 0 }

// isUnavailable reports whether err is about the broker or the shutdown, and not about the row.
func isUnavailable(ctx context.Context, err error) bool {
	return errors.Is(err, transport.ErrUnavailable) || errors.Is(err, transport.ErrClosed) ||
		ctx.Err() != nil && errors.Is(err, ctx.Err())
}

// open opens the circuit breaker after a failed call. After a failed probe it doubles the time to the next one.
func (b *breaker) open(topic string, probe bool, err error) {
	b.count.unavailable.Store(new(time.Now()))
	switch {
	case b.delay == 0:
		b.outage = outage{delay: b.firstDelay, since: time.Now(), probes: make(map[string]time.Time), failed: make(map[string]bool)}
		b.suspects = nil
		b.logPause(err)
	case probe:
		b.probed, b.failed[topic] = true, true
		b.delay = min(2*b.delay, maxProbeInterval)
	default:
		return
	}
	b.until = time.Now().Add(jitter(b.delay))
}

func (b *breaker) logPause(err error) {
	if db := stall.DatabaseOf(b.transport); db != nil && timedOutInFullPool(dbpool.Of(db).Connections(), err) {
		b.log.Warn("pool is full, relay paused", "error", errtext.Clean(err), "remedy", stall.FullPoolRemedy)
		return
	}
	b.log.Warn("broker unavailable, relay paused", "error", errtext.Clean(err))
}

// answered notes that the broker has accepted or rejected a row of a topic, which closes the breaker.
func (b *breaker) answered(topic string) {
	if b.isOpen() {
		b.suspects, b.outage = b.failed, outage{}
		b.log.Info("broker available again, relay resumed")
	}
	delete(b.suspects, topic)
}

// nextProbe returns the class of the first lane of the topic that was probed longest ago, and delays the
// probe after this one. There must be at least one lane.
func (b *breaker) nextProbe(ready []*lane, now time.Time) class {
	next := ready[0]
	for _, ln := range ready {
		if b.probes[ln.topic].Before(b.probes[next.topic]) {
			next = ln
		}
	}
	b.probes[next.topic], b.until = now, now.Add(b.delay)
	return next.class(1)
}

// openFor reports whether the broker has been unavailable for d, and a probe has confirmed it.
func (b *breaker) openFor(now time.Time, d time.Duration) bool {
	return b.isOpen() && b.probed && now.Sub(b.since) >= d
}
