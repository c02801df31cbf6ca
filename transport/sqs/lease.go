package sqs

import (
	"errors"
	"time"

	"github.com/seambus/seambus/transport"
)

// beats is how many times per lease the heartbeat runs.
const beats = 4

// maxWait is how long a message may wait for its handler. Then it returns to the broker, because SQS
// ends a lease twelve hours after the receive, also while a handler runs. It does not return earlier,
// because a redrive policy counts each receive.
const maxWait = maxVisibility / 2

// beat extends the leases of all messages that the member has, until the subscription has ended. It
// extends a lease after half its time, so a message that is handled sooner costs no call.
func (s *source) beat() {
	ticker := time.NewTicker(s.cfg.Lease / beats)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-s.beating:
			return
		}
		s.visibility.add(s.expiring()...)
	}
}

// expiring returns entries for the leases that must be extended now. It ends messages whose leases
// have expired, and returns those to the broker that have waited for maxWait.
func (s *source) expiring() []*batchItem {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	var items []*batchItem
	for _, h := range s.held {
		switch left := h.deadline.Sub(now); {
		case h.state == returning || h.state == gone:
		case left <= 0 && h.state != deleting: // an acknowledged message is still deleted with its old receipt
			if h.extensible() {
				s.log.Warn("lease expired because the calls to extend it failed", "event_id", h.msg.UUID)
			} else {
				s.log.Warn("lease expired because SQS allows no further extension", "event_id", h.msg.UUID)
			}
			items = append(items, s.lose(h)...)
		case h.state == waiting && now.Sub(h.received) >= maxWait:
			behind := s.detach(h)
			items = append(items, s.returning(append(behind, h), 0)...)
		case left <= s.cfg.Lease*5/8 && !h.renewing && h.extensible():
			h.renewing = true
			items = append(items, s.extension(h))
		}
	}
	return items
}

// extension returns the entry that extends a message's lease. It has the same lane as other changes
// of the group, so that it cannot undo the delay of a later nack.
func (s *source) extension(h *held) *batchItem {
	more := min(s.cfg.Lease, time.Until(h.last())).Truncate(time.Second)
	receipt := h.receipt
	it := &batchItem{
		lane: h.group, value: change{receipt, seconds(more)},
		stale: s.unless(h, waiting, inFlight, deleting),
	}
	it.done = func(err error) { s.visibility.add(s.extended(h, receipt, it.sent.Add(more), err)...) }
	return it
}

// extended records the result of an extension. If the lease is lost, it returns the entries that
// return later messages of the group to the broker.
func (s *source) extended(h *held, receipt string, until time.Time, err error) []*batchItem {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.renewing = false
	switch {
	case receipt != h.receipt: // see renews
	case err == nil:
		h.deadline = until
	case h.state > inFlight: // the message was settled in the meantime, so the error does not matter
	case transport.Permanent(err):
		s.log.Warn("lease lost", "event_id", h.msg.UUID, "error", err)
		return s.lose(h)
	case !errors.Is(err, transport.ErrClosed):
		s.log.Warn("lease not extended", "event_id", h.msg.UUID, "error", err)
	}
	return nil
}
