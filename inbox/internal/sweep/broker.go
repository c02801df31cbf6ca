package sweep

import (
	"context"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// An id stays while a broker may give its event to the group. That is so in two cases:
//
//   - The broker keeps finished events, and the group may lose its position. The stored retention is
//     then at least that of the broker.
//   - The group is stopped or behind, and a duplicate may wait for it. The ids since then stay.

const (
	// duplicateDelay is how long after an event was handled a relay is taken to publish it again.
	duplicateDelay = 24 * time.Hour
	// catchUp is how long a process must run before its group counts as up to date, if the broker does not
	// tell the age of waiting events. Events that were in progress at the last stop come first.
	catchUp = 10 * time.Minute
)

// brokers has the answers of the durable brokers of this inbox's subscriptions.
type brokers map[inboxstore.Subscription]*consume.Broker

func (s *Sweeper) askBrokers(ctx context.Context, patience time.Duration) brokers {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	all := make(brokers)
	for sub, value := range s.cfg.Served.types.Range {
		if ask := value.(consume.Types).Ask; ask != nil {
			all[sub.(inboxstore.Subscription)] = new(ask(ctx))
		}
	}
	return all
}

// ownFor returns the retention of a subscription of this inbox. b may be nil.
func (s *Sweeper) ownFor(b *consume.Broker) inboxstore.Retention {
	own := s.cfg.Own
	if b != nil && !s.cfg.Strict {
		own.IDs = max(own.IDs, b.Keeps)
	}
	return own
}

type typesChange = func(stored consume.Types, now int64) consume.Types

// withReading returns change, extended to store how far the group has read. t must be measured, and b may
// be nil.
func (s *Sweeper) withReading(change typesChange, t consume.Types, b *consume.Broker) typesChange {
	if b == nil {
		return change
	}
	behind, expiry := t.Backlog(), b.Expiry
	running := !b.Paused && time.Since(time.UnixMicro(s.started.Load())) >= min(catchUp, s.cfg.Interval)
	if expiry > 0 {
		expiry = max(expiry, 2*s.cfg.Interval) // otherwise the time between two sweeps would be a gap
	}
	return func(stored consume.Types, now int64) consume.Types {
		next := change(stored, now)
		next.Reading = stored.Reading.Next(expiry, behind, running, now)
		next.Reading.Strict = s.cfg.Strict
		return next
	}
}

// keepUnfinished extends the retentions of the groups that are stopped or behind, for this sweep.
func (s *Sweeper) keepUnfinished(ctx context.Context, r *retentions) error {
	if !r.stored {
		return nil
	}
	ages, err := s.cfg.Store.Subscriptions.UnfinishedAges(ctx)
	for sub, age := range ages {
		if known, ok := r.known[sub]; ok && known.IDs > 0 {
			known.IDs = max(known.IDs, age+min(known.IDs/2, duplicateDelay))
			r.known[sub] = known
		}
	}
	return err
}
