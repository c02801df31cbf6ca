package verify

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// producer is an outbox that could be read.
type producer struct {
	*outboxstore.Reader

	given   Outbox
	service *Service
	name    string // for people
}

// subscription is a group with a topic, and the outboxes that have events of the topic.
type subscription struct {
	transport.Subscription

	service   *Service
	inbox     *inboxstore.GroupReader
	noInbox   error // why inbox is nil
	producers []*producer
	due       []outboxstore.Due
	quiet     bool // no outbox has an event of the topic, so each may be its producer
	partial   bool // an outbox could not be read, or keeps nothing

	active bool            // its service lists it or, if there are other inboxes, runs it
	others []*subscription // the same group and topic in the other inboxes; see moved.go
}

// survey finds the subscriptions to compare. It adds to r what concerns none of them.
func survey(ctx context.Context, services []Service, o *Options, r *Report) []*subscription {
	producers := findProducers(ctx, services, o, r)
	partial := len(r.Doubts) > 0
	subs := findSubscriptions(ctx, services, o, r)
	for _, p := range producers {
		for _, topic := range p.Topics {
			read := false
			for _, s := range subs {
				if s.Topic == topic {
					read, s.producers = true, append(s.producers, p)
				}
			}
			if read || !selects(o.Topics, topic) || len(o.Groups) > 0 {
				continue
			}
			if has, err := p.HasRows(ctx, topic, o.Since); err != nil {
				r.Doubts = doubt(r.Doubts, "%s cannot be read: %v", p.name, err)
			} else if has {
				r.UnreadTopics = append(r.UnreadTopics, topic)
			}
		}
	}
	slices.Sort(r.UnreadTopics)
	r.UnreadTopics = slices.Compact(r.UnreadTopics)
	for _, s := range subs {
		s.partial = partial
		for _, p := range producers {
			s.due = append(s.due, p.Due[s.Topic]...)
		}
		if s.quiet = s.producers == nil; s.quiet {
			s.producers = producers
		}
	}
	doubtSelection(subs, o, r)
	return subs
}

// doubtSelection makes sure that a mistyped name does not give a clean report.
func doubtSelection(subs []*subscription, o *Options, r *Report) {
	for _, topic := range o.Topics {
		if !slices.ContainsFunc(subs, func(s *subscription) bool { return s.Topic == topic }) {
			r.Doubts = doubt(r.Doubts, "no group of topic %q was found", topic)
		}
	}
	for _, group := range o.Groups {
		if !slices.ContainsFunc(subs, func(s *subscription) bool { return s.Group == group }) {
			r.Doubts = doubt(r.Doubts, "group %q was not found", group)
		}
	}
	if len(subs)+len(r.Doubts) == 0 {
		r.Doubts = doubt(r.Doubts, "no group was found: also name the services that handle the events")
	}
}

func selects(names []string, name string) bool {
	return len(names) == 0 || slices.Contains(names, name)
}

func findProducers(ctx context.Context, services []Service, o *Options, r *Report) (all []*producer) {
	seen := make(map[Outbox]bool)
	for i := range services {
		s := &services[i]
		for n, given := range s.Outboxes {
			given = Outbox{DB: given.DB, Prefix: cmp.Or(given.Prefix, dialect.DefaultPrefix)} // services may name one outbox differently
			if seen[given] {
				continue
			}
			seen[given] = true
			box, err := outboxstore.OpenReader(ctx, given.DB, given.Prefix, o.Until)
			switch {
			case err != nil:
				r.Doubts = doubt(r.Doubts, "an outbox of %s cannot be read: %v", s.Name, err)
			case box.Retention == 0:
				r.Doubts = doubt(r.Doubts, "an outbox of %s keeps no published events: set a retention", s.Name)
			case !slices.ContainsFunc(all, func(p *producer) bool { return p.given.Prefix == given.Prefix && sameRow(&p.Oldest, &box.Oldest) }):
				all = append(all, &producer{box, given, s, outboxName(s, n)})
			}
		}
	}
	return all
}

func outboxName(s *Service, n int) string {
	if len(s.Outboxes) == 1 {
		return "the outbox of " + s.Name
	}
	return fmt.Sprintf("outbox %s of %s", cmp.Or(s.Outboxes[n].Name, strconv.Itoa(n+1)), s.Name)
}

// sameRow recognises an outbox that two services reach by different connections.
func sameRow(a, b *outboxstore.Entry) bool {
	return a.Seq != 0 && a.Seq == b.Seq && a.Identity == b.Identity && a.Stamp == b.Stamp
}

// findSubscriptions returns the selected subscriptions in order. If services share an inbox, a subscription
// belongs to the service that names it, and otherwise to the first.
func findSubscriptions(ctx context.Context, services []Service, o *Options, r *Report) (all []*subscription) {
	var named, found []*subscription
	opened := make(map[*sql.DB]*inboxstore.Reader)
	for i := range services {
		s := &services[i]
		in, err := openInbox(ctx, s, opened)
		for _, name := range s.Subscriptions {
			sub := &subscription{Subscription: name, service: s, noInbox: err, active: true}
			if named = append(named, sub); err == nil {
				sub.inbox = in.Of(name.Topic, name.Group)
			}
		}
		if err == nil {
			for _, t := range in.Subscriptions {
				found = append(found, &subscription{Subscription: transport.Subscription{Topic: t.Topic, Group: t.Group}, service: s, inbox: t})
			}
		} else if s.Inbox != nil { // it may have handled events of a group that has moved
			for _, name := range s.Retired {
				found = append(found, &subscription{Subscription: name, service: s, noInbox: err})
			}
		}
		switch consumes := len(s.Outboxes) == 0; {
		case err != nil && (s.Inbox != nil || consumes):
			r.Doubts = doubt(r.Doubts, "%v", err)
		case consumes && len(in.Subscriptions) == 0:
			r.Doubts = doubt(r.Doubts, "the inbox of %s knows no group: the service has never run on this database", s.Name)
		}
	}
	var retired []*subscription
	for _, s := range slices.Concat(named, found) {
		switch {
		case s.Topic == "" || !selects(o.Topics, s.Topic) || !selects(o.Groups, s.Group):
		case slices.Contains(slices.Concat(o.Retired, s.service.Retired), s.Subscription):
			retired = append(retired, s)
		case !slices.ContainsFunc(all, s.same):
			all = append(all, s)
		}
	}
	linkInboxes(ctx, all, retired, r)
	slices.SortStableFunc(all, func(a, b *subscription) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
	return all
}

func (s *subscription) same(t *subscription) bool {
	return s.Subscription == t.Subscription &&
		(s.inbox == t.inbox || s.inbox != nil && t.inbox != nil && s.inbox.Stamp != 0 && s.inbox.Stamp == t.inbox.Stamp)
}

func openInbox(ctx context.Context, s *Service, opened map[*sql.DB]*inboxstore.Reader) (*inboxstore.Reader, error) {
	if s.Inbox == nil {
		return nil, errors.New(s.Name + " has no inbox, so nothing records what it has handled")
	}
	if opened[s.Inbox] == nil {
		in, err := inboxstore.OpenReader(ctx, s.Inbox)
		if err != nil {
			return nil, fmt.Errorf("the inbox of %s cannot be read: %w", s.Name, err)
		}
		opened[s.Inbox] = in
	}
	return opened[s.Inbox], nil
}
