package relay

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// publishBatch is the maximum number of rows in one Publish call. All rows of a call wait for the
// slowest one.
const publishBatch = 64

// sender starts Publish calls for the rows in the lanes, and acts on their results.
type sender struct {
	cfg     *Config
	log     *slog.Logger
	tasks   *tasks
	count   *counters
	failing *sync.Map // of the [Relay]
	durable bool      // the transport stores the messages that it accepts

	leases   *leases
	inFlight *inFlight
	breaker  *breaker
	caller   *caller
	marker   *marker

	inDatabase bool // the broker is a database, which may lose accepted messages in a failover
	topics     topicCalls
	warned     time.Time // when an unavailable topic was last logged
}

// publishReady starts Publish calls for the rows in the lanes. While the circuit breaker is open,
// it sends a single row from time to time as a probe.
func (s *sender) publishReady(ctx context.Context, now time.Time) {
	f := s.inFlight
	if now.Before(s.breaker.until) || len(f.lanes.ready) == 0 || f.calls >= s.cfg.Workers {
		return
	}
	if s.breaker.isOpen() {
		s.startCall(ctx, s.breaker.nextProbe(f.lanes.ready, now), 1, now)
		return
	}
	size := min(publishBatch, s.cfg.Batch)
	for f.calls < s.cfg.Workers {
		c, found := f.backlogs.nextClass(f.lanes.ready, s.topics, s.cfg.Workers, size)
		if !found {
			return
		}
		s.startCall(ctx, c, size, now)
	}
}

// startCall publishes up to size rows of one class in the background.
func (s *sender) startCall(ctx context.Context, c class, size int, now time.Time) {
	f := s.inFlight
	batch, restricted := f.lanes.take(c, size), f.backlogs.restricts(c)
	probe, suspect := s.breaker.isOpen(), s.breaker.suspects[c.topic] && !s.inDatabase
	f.calls++
	if restricted {
		f.backlogs.calls++
	}
	refusal, done := s.topics.begin(c.topic, now), func() {}
	if probe {
		ctx, done = s.tasks.untilStop(ctx) // it will probably time out, and must not delay the handover of other brokers
	}
	s.tasks.start(func() func() {
		if refusal != nil {
			refuse(batch, refusal)
		} else {
			s.caller.send(ctx, c.topic, batch)
		}
		return func() {
			defer done()
			if restricted {
				f.backlogs.calls--
			}
			if suspect && s.breaker.suspects[c.topic] && ctx.Err() == nil {
				blameTopic(batch)
			}
			if refusal == nil {
				s.topics.end(c.topic, batch, time.Now())
			}
			s.settle(ctx, batch, probe)
		}
	})
}
