package relay

import (
	"context"
	"time"
)

// publishBatch is the maximum number of rows in one Publish call. All rows of a call wait for the
// slowest one.
const publishBatch = 64

// sender starts Publish calls for the rows in the lanes, and acts on their results.
type sender struct {
	*common

	leases   *leases
	inFlight *inFlight
	breaker  *breaker
	caller   *caller
	marker   *marker

	topics topicCalls
	warned time.Time // of an unavailable topic
}

// publishReady starts Publish calls for the rows in the lanes. While the circuit breaker is open,
// it sends a single row from time to time as a probe.
func (s *sender) publishReady(ctx context.Context) {
	now := time.Now()
	if s.killed != nil || s.leases.from.Broken() || !now.Before(s.leases.until) || now.Before(s.breaker.until) || s.leases.brokerUnchecked() {
		return
	}
	// The relay leaves when no call runs, and slow probes would always overlap.
	if s.inFlight.calls > 0 && s.breaker.mustStandAside(now, s.leases.claim.Relays) {
		return
	}
	size, probe := min(publishBatch, s.cfg.Batch), s.breaker.isOpen()
	if probe {
		size = 1
	}
	for s.inFlight.calls < s.cfg.Workers {
		c, found := s.inFlight.backlogs.nextClass(s.inFlight.lanes.ready, s.topics, s.cfg.Workers, size)
		if !found {
			return
		}
		batch, restricted := s.inFlight.lanes.take(c, size), s.inFlight.backlogs.restricts(c)
		s.inFlight.calls++
		if restricted {
			s.inFlight.backlogs.calls++
		}
		refusal := s.topics.begin(c.topic, now)
		s.inBackground(func() func() {
			if refusal != nil {
				refuse(batch, refusal)
			} else {
				s.caller.send(ctx, c.topic, batch)
			}
			return func() {
				if restricted {
					s.inFlight.backlogs.calls--
				}
				if refusal == nil {
					s.topics.end(c.topic, batch, time.Now())
				}
				s.settle(ctx, batch, probe)
			}
		})
		if probe {
			s.breaker.until = now.Add(s.breaker.delay)
			return
		}
	}
}
