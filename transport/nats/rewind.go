package nats

import (
	"context"
	"time"
)

// shortestRestart is the least time for which a client misses a server that restarts behind another
// node. A client notices the restart of its own server by the new connection.
const shortestRestart = time.Second

// sighting is the stream as a member last saw it. Positions mean nothing in another stream of that name.
type sighting struct {
	At      time.Time `json:"at"`
	Created time.Time `json:"created"`
	LastSeq uint64    `json:"last_seq"`
	// LastTime is the time of the message LastSeq. A stored entry may lack it.
	LastTime time.Time `json:"last_time,omitzero"`
}

// predates reports whether a message with this time was stored after the sighting. At alone would not
// do: the clock of the node that stored the message may be ahead.
func (seen sighting) predates(stored time.Time) bool {
	return stored.After(seen.At) && stored.After(seen.LastTime)
}

// checkEnd drops the positions of g if s has lost its end and was filled again. After a power cut a
// server gives the numbers of lost messages to new ones, so only a message's time shows it.
//
// Reading that time costs a consumer. So checkEnd does it only after a gap between two sightings, or
// if the caller was interrupted. If it fails, g keeps the sighting for the next call.
func (g *group) checkEnd(ctx context.Context, s *stream, interrupted bool) error {
	if g.Unchecked == nil && (interrupted || s.TimeStamp.Sub(g.Stream.At) > shortestRestart) {
		g.Unchecked = new(g.Stream)
	}
	if g.Unchecked == nil {
		return nil
	}
	rewound, err := s.rewoundSince(ctx, *g.Unchecked)
	if err != nil {
		return err
	}
	g.Unchecked = nil
	g.rewound = rewound
	return nil
}

// checkEnd checks the reads of the member, and g unless it is nil. It uses at most half of the round's
// time. The lease must be renewed also while the server creates no consumers.
func (m *member) checkEnd(ctx context.Context, g *group, r *request) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
	defer cancel()
	done := m.t.engine.Try(m.sub.Topic, m.sub.Group, "check the end of the stream")
	var err error
	if g != nil {
		err = g.checkEnd(ctx, r.stream, m.interruptions() != m.followed.interruptions)
	}
	if err == nil {
		r.Rewound, err = m.checkReads(ctx, r.stream, r.reports)
	}
	done(m.t.explain(err))
}

// interruptions counts the failed rounds and the lost connections.
func (m *member) interruptions() uint64 { return m.failures + m.t.conn.Stats().Reconnects }

// checkReads is like checkEnd for the last messages of consumers that have failed. The stream may have
// lost only messages that were read after the latest sighting.
func (m *member) checkReads(ctx context.Context, s *stream, reports map[int]progress) (rewound bool, err error) {
	var newest sighting
	for _, report := range reports {
		if report.unchecked != nil && report.unchecked.LastSeq > newest.LastSeq {
			newest = *report.unchecked
		}
	}
	if newest.LastSeq == 0 {
		return false, nil
	}
	if rewound, err = s.rewoundSince(ctx, newest); err != nil || rewound {
		return rewound, err
	}
	for p, report := range reports {
		m.leases[p].unchecked.CompareAndSwap(report.unchecked, nil)
	}
	return false, nil
}

func (s *stream) rewoundSince(ctx context.Context, seen sighting) (bool, error) {
	switch {
	case s.State.LastSeq < seen.LastSeq:
		return true, nil
	case s.State.Msgs == 0 || s.State.FirstSeq > seen.LastSeq: // no position skips a message
		return false, nil
	case s.State.LastSeq == seen.LastSeq:
		return seen.predates(s.State.LastTime), nil
	}
	msg, err := s.first(ctx, seen.LastSeq)
	return msg != nil && msg.Sequence == seen.LastSeq && seen.predates(msg.Time), err
}
