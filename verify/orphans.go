package verify

import (
	"context"
	"fmt"
	"hash/maphash"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/sagastore"
	"github.com/seambus/seambus/internal/store/scan"
)

// findOrphans searches the outboxes for each applied event that was not matched before.
func (c *comparison) findOrphans(ctx context.Context) error {
	if c.partial || len(c.sides) == 0 { // the events may be in an outbox that was not read
		return nil
	}
	// A deadline counts only while its instance has its token, and the token is committed with the outbox's
	// row. So a deadline whose row a restore has taken back has no effect that anyone must correct.
	if _, isSaga := c.known.Types[sagastore.DeadlineType]; isSaga {
		return nil
	}
	var reached time.Time // when the last event was recorded that the group has handled and an outbox has
	var previous inboxstore.Effect
	return c.inbox.Effects(ctx, c.ids, func(all []inboxstore.Effect) error {
		defer c.progress(len(all))
		page := unmatched(c.matched, previous, all)
		if previous = all[len(all)-1]; page == nil {
			return nil
		}
		recorded, err := c.findEvents(ctx, page)
		if err != nil {
			return err
		}
		direct, err := c.publishedDirectly(ctx, page, recorded)
		if err != nil {
			return err
		}
		for i := range page {
			e := &page[i]
			switch at, found := recorded[e.Identity]; {
			case found && at.After(e.Handled): // a later event with the same id says nothing about the group
			case found:
				reached = at
			case c.matched.Has(e.Seq), e.Past, e.Handled.Before(c.options.Since), c.options.tooLate(e.Handled):
			case direct[e.Identity]:
				c.result.Direct++
			default:
				if err := c.judgeEffect(ctx, e, reached); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// unmatched returns the effects that were not matched. It includes the effect before each, whose event
// shows how far the group had come.
func unmatched(matched scan.Numbers, previous inboxstore.Effect, all []inboxstore.Effect) (page []inboxstore.Effect) {
	for _, e := range all {
		switch {
		case matched.Has(e.Seq):
		case matched.Has(previous.Seq):
			page = append(page, previous, e)
		default:
			page = append(page, e)
		}
		previous = e
	}
	return page
}

func (c *comparison) findEvents(ctx context.Context, page []inboxstore.Effect) (map[scan.Identity]time.Time, error) {
	ids := make([]string, len(page))
	for i := range page {
		ids[i] = page[i].ID
	}
	recorded := make(map[scan.Identity]time.Time, len(page))
	for _, s := range c.sides {
		if err := s.Find(ctx, c.Topic, ids, recorded); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(page, func(e inboxstore.Effect) bool { return recorded[e.Identity].IsZero() }) {
		return recorded, nil
	}
	for _, s := range c.sides { // a sweep may have run since the comparison began
		if err := s.ReadRetention(ctx); err != nil {
			return nil, err
		}
	}
	return recorded, nil
}

// publishedDirectly returns the rpc requests in a page, and the events that `seambus publish` has sent.
func (c *comparison) publishedDirectly(ctx context.Context, page []inboxstore.Effect, recorded map[scan.Identity]time.Time) (map[scan.Identity]bool, error) {
	found := make(map[scan.Identity]bool)
	var others []scan.Identity
	for i := range page {
		e := page[i].Identity
		if _, inOutbox := recorded[e]; eventid.IsDirect(e.ID) {
			found[e] = true
		} else if !inOutbox {
			others = append(others, e)
		}
	}
	if others == nil {
		return found, nil
	}
	for _, s := range c.sides {
		if err := s.FindPublishedByHand(ctx, c.Topic, others, found); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// judgeEffect decides about an applied event that no outbox has.
func (c *comparison) judgeEffect(ctx context.Context, e *inboxstore.Effect, reached time.Time) error {
	owners, err := c.sides.withSource(ctx, c.Topic, e.Source)
	if err != nil {
		return err
	}
	if len(owners) == 0 {
		return c.doubtSource(ctx, e)
	}
	swept := func(s *side) bool { return s.mayHaveSwept(e, reached) }
	switch {
	case !slices.ContainsFunc(owners, swept):
		c.result.Orphans++
		c.orphans[maphash.String(c.seed, e.Key)] = true
		c.list(&c.result.OrphanEvents, Event{ID: e.ID, Source: e.Source, Key: e.Key})
		if slices.ContainsFunc(owners, func(s *side) bool { return !s.KeptFrom.IsZero() && s.ageOf(e) == unknownAge }) {
			c.doubt("an orphan whose ID contains no timestamp may just have waited, for retries or an operator, until the outbox deleted it: compare with your data")
		}
	case slices.ContainsFunc(owners, func(s *side) bool { return s.lacksUnexplained(e) }):
		c.doubt("the group has handled events that are not in the outbox; an earlier retention may have deleted them, or a restore lost them: compare with your data, or compare a shorter time range")
	}
	return nil
}

// doubtSource notes that no outbox has the source of an effect in its topic, unless a retention explains it.
func (c *comparison) doubtSource(ctx context.Context, e *inboxstore.Effect) (err error) {
	likely := c.sides
	if !e.Handled.After(likely.keptFrom()) { // only the retentions of the source's own outboxes matter
		if likely, err = c.sides.withSource(ctx, "", e.Source); likely == nil {
			return err
		}
	}
	if e.Handled.After(likely.keptFrom()) {
		c.doubt(fmt.Sprintf("the group also gets events from %q, which no given outbox has: also name that service, "+
			"or, if it publishes without an outbox (Bus.Publish), select only the other topics", e.Source))
	}
	return nil
}

// keptFrom returns the time after which each outbox still has its events.
func (all sides) keptFrom() (from time.Time) {
	for _, s := range all {
		if s.KeptFrom.After(from) {
			from = s.KeptFrom
		}
	}
	return from
}

// withSource returns the outboxes that have events of a source in a topic. The empty topic stands for all.
func (all sides) withSource(ctx context.Context, topic, source string) (found sides, _ error) {
	for _, s := range all {
		if has, err := s.HasSource(ctx, topic, source); err != nil {
			return nil, err
		} else if has {
			found = append(found, s)
		}
	}
	return found, nil
}

// idSkew is how far the clock of a producer, which is in its ids, may be ahead.
const idSkew = time.Minute

// mayHaveSwept reports whether the event may be older than all that the outbox keeps. The inbox does not
// know when an event was recorded, and a group may handle it days later. A generated id contains the time.
// For other ids, the group must have reached the younger half of what the outbox keeps. That is only
// likely to be right, because one key may be far behind the others.
func (p *producer) mayHaveSwept(e *inboxstore.Effect, reached time.Time) bool {
	if p.KeptFrom.IsZero() {
		return false
	}
	if a := p.ageOf(e); a != unknownAge {
		return a == older
	}
	if p.DeletedBefore.IsZero() {
		return reached.Before(p.KeptFrom)
	}
	return reached.Before(p.KeptFrom.Add(time.Since(p.KeptFrom) / 2))
}

// lacksUnexplained reports whether only a gap before the outbox's oldest published row suggests that it has
// deleted the event. A rollback or a discarded row leaves such a gap too.
func (p *producer) lacksUnexplained(e *inboxstore.Effect) bool {
	return p.ageOf(e) == unknownAge && p.DeletedBefore.IsZero() && e.Handled.After(p.KeptFrom)
}

// age compares an event with the oldest one that an outbox keeps.
type age int

const (
	unknownAge age = iota
	older
	younger
)

// ageOf reads the time in a generated id. The age is unknown for other ids, and if the producer's clock
// is wrong. The id of a follow-up event has the time of its cause, which can only show that it is younger.
func (p *producer) ageOf(e *inboxstore.Effect) age {
	id, err := uuid.Parse(e.ID)
	if err != nil || id.Version() != 7 {
		return unknownAge
	}
	switch made := time.Unix(id.Time().UnixTime()); {
	case !made.Before(e.Handled.Add(idSkew)):
		return unknownAge
	case made.After(p.KeptFrom) && !made.Before(p.DeletedBefore.Add(idSkew)):
		return younger
	case eventid.HasTimeOfCause(id):
		return unknownAge
	default:
		return older
	}
}

// doubtProducers notes if the group may lack events that the comparison does not see.
func (c *comparison) doubtProducers(ctx context.Context) (err error) {
	var unexplained bool // the group has parked an event that no retention can have deleted
	if c.quiet {
		unexplained, err = c.inbox.ParkedAfter(ctx, c.sides.keptFrom(), func(id string) bool { return !eventid.IsDirect(id) })
		if err != nil {
			return err
		}
	}
	switch {
	case c.partial:
		c.doubt("an outbox that may have events of the topic was not compared")
	case len(c.sides) == 0, unexplained, c.lagging:
		c.doubt("no given outbox has events of the topic: also name the service that publishes it")
	}
	for _, s := range c.sides {
		if s.KeptFrom.After(c.options.Since) && s.KeptFrom.After(c.result.KeptFrom) {
			c.result.KeptFrom = s.KeptFrom.UTC()
		}
		if since := c.options.Since; !since.IsZero() && since.Before(s.DeletedBefore) {
			c.doubt(fmt.Sprintf("the outbox of %s keeps no events from before %s: compare a shorter time range",
				s.service.Name, s.DeletedBefore.UTC().Format(time.RFC3339)))
		}
	}
	return nil
}
