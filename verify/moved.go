package verify

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/scan"
)

// A group that has moved to another service has its earlier records in the inbox of the old one. This
// file lets a comparison use the records in all inboxes of a group.

// linkInboxes tells each selected subscription about the other inboxes of its group, including the retired ones.
func linkInboxes(ctx context.Context, selected, retired []*subscription, r *Report) {
	inboxes := slices.Clone(selected)
	for _, s := range retired {
		if !slices.ContainsFunc(inboxes, s.same) { // otherwise a service with the same inbox runs it
			inboxes = append(inboxes, s)
			s.doubtStranded(ctx, r)
		}
	}
	for _, s := range selected {
		s.findOthers(inboxes)
		s.noteProcesses(ctx, r)
	}
}

// findOthers notes the other inboxes that know the group, or may know it but cannot be read.
func (s *subscription) findOthers(all []*subscription) {
	for _, other := range all {
		if other != s && other.Subscription == s.Subscription && other.service.Inbox != nil {
			s.others = append(s.others, other)
		}
	}
}

// activity returns what the inbox knows about s, and whether a process of s reports to it.
func (s *subscription) activity(ctx context.Context) (_ inbox.Activity, runs bool, _ error) {
	in, err := inbox.New(s.service.Inbox)
	if err != nil {
		return inbox.Activity{}, false, err
	}
	all, err := in.Activities(ctx)
	for i := range all {
		if a := &all[i]; a.Topic == s.Topic && a.Group == s.Group {
			return *a, a.Reported != nil && a.Reported.Members > 0, nil
		}
	}
	return inbox.Activity{}, false, err
}

// doubtStranded notes if a retired subscription has pending events in its inbox.
func (s *subscription) doubtStranded(ctx context.Context, r *Report) {
	if s.inbox == nil { // findSubscriptions has noted why
		return
	}
	switch a, runs, err := s.activity(ctx); {
	case err != nil:
		r.Doubts = doubt(r.Doubts, "the inbox of %s cannot be read: %v", s.service.Name, err)
	case a.Dead+a.Waiting > 0 && !runs:
		r.Doubts = doubt(r.Doubts, "%s/%s is retired, but the inbox of %s still contains its events (dead letters: %d, retrying or blocked: %d), "+
			"and nothing will handle them: see docs/operations/groups.md#empty-the-inbox-of-a-retired-group", s.Topic, s.Group, s.service.Name, a.Dead, a.Waiting)
	}
}

// noteProcesses sets active if the group runs, although only the service's code specifies it.
func (s *subscription) noteProcesses(ctx context.Context, r *Report) {
	if s.active || s.inbox == nil || len(s.others) == 0 {
		return
	}
	var err error
	if _, s.active, err = s.activity(ctx); err != nil {
		r.Doubts = doubt(r.Doubts, "the inbox of %s cannot be read: %v", s.service.Name, err)
	}
}

// readFormer reads the settings of the group's other inboxes, and closes the gaps in which it ran there. It
// fails if any of them cannot be read, because a repair could then repeat the events that were handled there.
func (c *comparison) readFormer(ctx context.Context) (err error) {
	var tenures [][]fate.Tenure
	for _, other := range c.others {
		if other.inbox == nil {
			return other.noInbox
		}
		g := other.inbox.Facts
		g.Gaps = nil // c.known has those of all inboxes
		tenures = append(tenures, other.inbox.Tenures)
		g.Retention = cmp.Or(g.Retention, inboxstore.DefaultRetention)
		if g.Forgotten, err = other.inbox.Forgotten(ctx); err != nil {
			return err
		}
		c.former = append(c.former, &g)
	}
	c.known.Gaps = fate.GapsOf(c.inbox.Tenures, tenures...)
	return nil
}

// addOthers adds the records of the other inboxes for the events of which this inbox has none.
func (c *comparison) addOthers(ctx context.Context, events []scan.Identity, records map[scan.Identity]inboxstore.Receipt) error {
	for _, other := range c.others {
		absent := slices.DeleteFunc(slices.Clone(events), func(e scan.Identity) bool { return records[e].State != "" })
		if len(absent) == 0 {
			return nil
		}
		found, err := recordsIn(ctx, other.inbox, absent)
		if err != nil {
			return err
		}
		for e, r := range found {
			if r.State == "" || r.State == fate.RecordTrying { // a count of attempts does not contain the event
				continue
			}
			records[e] = r.InOtherInbox()
			if c.active && other.active { // a divided group, not a move
				c.doubt(other.service.Name + " also has this subscription, and has received some of its events: if the group has moved, retire it in " +
					"its old service; otherwise give each service its own group, and then verify each without the other")
			}
		}
	}
	return nil
}

// addOtherVersions raises the versions of these keys to those in the other inboxes.
func (c *comparison) addOtherVersions(ctx context.Context, keys []string, versions map[string]inboxstore.KeyVersion) error {
	for _, other := range c.others {
		found, err := other.inbox.Versions(ctx, keys)
		if err != nil {
			return err
		}
		for key, v := range found {
			own := versions[key]
			versions[key] = inboxstore.KeyVersion{
				Handled: max(own.Handled, v.Handled), Snapshot: max(own.Snapshot, v.Snapshot), HasSnapshot: own.HasSnapshot || v.HasSnapshot,
			}
		}
	}
	return nil
}

// judgeEvent is [fate.Of], but a former inbox can explain why there is no record of an event from its
// time: it may have deleted the ID, ignored the type, or begun later.
func (c *comparison) judgeEvent(f fate.Facts) fate.Answer {
	a := fate.Of(&f)
	if !a.Inferred {
		return a
	}
	for _, f.Group = range c.former {
		if !c.mayHaveHandled(f.Group, f.Event.Published) {
			continue
		}
		if earlier := fate.Of(&f); !earlier.Repairable {
			return earlier
		}
	}
	return a
}

// mayHaveHandled reports whether an event that was published at this time may belong to another inbox,
// because the group had not begun in this one, or was retired in it.
func (c *comparison) mayHaveHandled(other *fate.Group, published time.Time) bool {
	began := c.known.Began
	if began.IsZero() || published.Before(began) && other.Began.Before(began) {
		return true
	}
	return c.inbox.Facts.Gaps.Contain(published) && !published.Before(other.Began)
}
