package verify

import (
	"context"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

// A restored producer or a second outbox may give an id to a second event, which groups drop as a copy
// unless its key differs. This file finds such events. A repair stores them as stale events, so an operator decides whether they
// take effect. A copy whose content has changed is only listed.

// reuse is an event whose id the group has applied for another event.
type reuse struct {
	step

	certain bool // the keys or the checksums differ
}

// sharedID is a row whose id has a record that may be of another event.
type sharedID struct {
	fate.Facts

	source string
	twin   *side // another outbox that has the id, or nil
}

// readShared returns such rows by their numbers. Only their payloads are read.
func (c *comparison) readShared(ctx context.Context, s *side, rows []outboxstore.Entry, records map[scan.Identity]inboxstore.Receipt) (map[int64]*sharedID, error) {
	twins, err := c.sides.findTwins(ctx, s, c.Topic, rows)
	if err != nil {
		return nil, err
	}
	found := make(map[int64]*sharedID)
	var seqs []int64
	for i := range rows {
		row, r := &rows[i], records[rows[i].Identity]
		if r.Elsewhere { // a repair can store a reused ID only in the inbox that has it
			continue
		}
		e := s.event(row)
		e.Twin = twins[row.Identity] != nil
		facts, err := c.inbox.Reuse(ctx, &e, row.Identity, r)
		if err != nil {
			return nil, err
		}
		if facts != nil {
			facts.Retention = s.Retention
			found[row.Seq] = &sharedID{fate.Facts{Event: e, Group: &c.known, Record: r.State, Reuse: facts}, row.Source, twins[row.Identity]}
			seqs = append(seqs, row.Seq)
		}
	}
	for page := range slices.Chunk(seqs, payloadPage) {
		msgs, err := s.messages(ctx, page)
		if err != nil {
			return nil, err
		}
		for _, seq := range page {
			if shared := found[seq]; msgs[seq] == nil { // erased or deleted meanwhile
				delete(found, seq)
			} else if err := c.inbox.AddMessage(ctx, shared.Reuse, &shared.Event, shared.source, msgs[seq]); err != nil {
				return nil, err
			}
		}
	}
	return found, nil
}

// findTwins returns another outbox for each of the rows whose id it has too.
func (all sides) findTwins(ctx context.Context, s *side, topic string, rows []outboxstore.Entry) (map[scan.Identity]*side, error) {
	ids := make([]string, len(rows))
	for i := range rows {
		ids[i] = rows[i].ID
	}
	twins := make(map[scan.Identity]*side)
	for _, other := range all {
		if other == s || len(ids) == 0 {
			continue
		}
		found := make(map[scan.Identity]time.Time)
		if err := other.Find(ctx, topic, ids, found); err != nil {
			return nil, err
		}
		for id := range found {
			twins[id] = other
		}
	}
	return twins, nil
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

// countShared counts such a row, and remembers it for a repair unless it is a copy.
func (c *comparison) countShared(s *side, row *outboxstore.Entry, shared *sharedID) {
	a := fate.Of(&shared.Facts)
	switch {
	case a.State != fate.Unknown:
	case a.Kind == fate.KindTwin:
		a.Reason += ": if one schedule runs on both, give it another name or key on each; then compare a shorter time range"
	case a.Kind == fate.KindReused:
		a.Reason += ": if it is another event, repair with --out-of-order; otherwise compare a shorter time range"
	default:
		a.Reason += ": compare again when that event is handled; otherwise correct the data, and compare a shorter time range"
	}
	c.count(row, a)
	e := eventOf(row)
	e.Dropped = &Origin{Place: s.name, Key: row.Key, At: row.Recorded.UTC()}
	e.Applied = &Origin{Key: shared.Reuse.Key, At: shared.Reuse.Handled.UTC()}
	if shared.twin != nil {
		e.Applied.Place = shared.twin.name
	}
	switch a.Kind {
	case fate.KindChanged:
		c.result.Changed++
		c.list(&c.result.ChangedEvents, e)
	case fate.KindReused:
		e.Reused = a.State == fate.Missing
		c.reuses = append(c.reuses, reuse{step{from: s, seq: row.Seq, reused: true, otherKey: a.OtherKey}, e.Reused})
		if e.Reused {
			c.result.Reused++
			c.list(&c.result.MissingEvents, e)
		}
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
