package verify

import (
	"context"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

// A restored producer may give an id to a second event, which groups drop as a copy. This file finds
// such events. A repair stores them as stale events, so an operator decides whether they take effect.

// reuse is an event whose id the group has applied for another event.
type reuse struct {
	step

	certain bool // the checksums differ
}

// readReuses returns the facts about those rows that were recorded after the group had applied their ids,
// by the number of the row. Only the payloads of these rows are read.
func (s *side) readReuses(ctx context.Context, rows []outboxstore.Entry, records map[scan.Identity]inboxstore.Receipt) (map[int64]*fate.Reuse, error) {
	found := make(map[int64]*fate.Reuse)
	var seqs []int64
	for i := range rows {
		row, r := &rows[i], records[rows[i].Identity]
		if e := s.event(row); e.MayReuse(r.State, r.Handled) {
			found[row.Seq] = &fate.Reuse{ID: row.ID, Handled: r.Handled, Applied: r.Checksum, Retention: s.Retention}
			seqs = append(seqs, row.Seq)
		}
	}
	for page := range slices.Chunk(seqs, payloadPage) {
		msgs, err := s.messages(ctx, page)
		if err != nil {
			return nil, err
		}
		for _, seq := range page {
			if msg := msgs[seq]; msg != nil {
				found[seq].Recorded = inboxstore.Checksum(msg)
			} else { // erased or deleted meanwhile
				delete(found, seq)
			}
		}
	}
	return found, nil
}

// messages returns the messages of rows by their numbers. That of a discarded row is nil.
func (s *side) messages(ctx context.Context, seqs []int64) (_ map[int64]*message.Message, err error) {
	if s.operator == nil {
		if s.operator, err = outbox.NewOperator(s.given.DB, outbox.WithTablePrefix(s.given.Prefix)); err != nil {
			return nil, err
		}
	}
	return s.operator.Messages(ctx, seqs...)
}

// countReuse counts an event that has these facts, and remembers it for a repair unless it is a copy.
func (c *comparison) countReuse(s *side, row *outboxstore.Entry, facts *fate.Reuse) {
	a := fate.Of(&fate.Facts{Event: s.event(row), Group: &c.known, Record: fate.RecordApplied, Reuse: facts})
	if a.State == fate.Unknown {
		a.Reason += ": if it is another event, repair with --out-of-order; otherwise compare a shorter time"
	}
	c.count(row, a)
	if a.Kind != fate.KindReused {
		return
	}
	certain := a.State == fate.Missing
	c.reuses = append(c.reuses, reuse{step{from: s, seq: row.Seq, reused: true}, certain})
	if certain {
		c.result.Reused++
		e := eventOf(row)
		e.Reused = true
		c.list(&c.result.MissingEvents, e)
	}
}

// reuseSteps returns the events that a repair stores as stale.
func (c *comparison) reuseSteps(order Order) (steps []step) {
	for _, r := range c.reuses {
		if r.certain || order.OutOfOrder {
			steps = append(steps, r.step)
		}
	}
	return steps
}
