package system

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// A broker does not tell a new queue from a deleted one, so the databases of the services decide.

var errNoFinder = errors.New("the transport cannot ask its broker for missing parts")

// Losses returns a warning for each part that a broker lacks although a service has used it there. The Group
// of a finding is empty if only an outbox shows the use. An unknown finding says what could not be checked.
// The findings have no Remedy, and only the unknown ones have a Text.
func Losses(ctx context.Context, sources []*Source) []Finding {
	var uses []use
	var found []Finding
	all := make([]*collector, len(sources))
	for i, s := range sources {
		all[i] = newCollector(s)
		defer all[i].close()
	}
	for i, own := range together.Each(all, func(c *collector) []use { return c.uses(ctx) }) {
		for _, u := range own {
			u.at = i
			uses = append(uses, u)
		}
		for _, u := range all[i].Unread {
			if !errors.Is(u.Err, ErrNoFile) { // this is normal before the first start
				found = append(found, Finding{Services: []int{i}, Text: errtext.Clean(u.Err)})
			}
		}
	}
	lost := together.Each(uses, func(u use) []Finding {
		ofGroup := func(other use) bool { return other.Topic == u.Topic && other.Group != "" }
		if u.inMemory || u.Group == "" && slices.ContainsFunc(uses, ofGroup) { // an inbox knows more
			return nil
		}
		return all[u.at].losses(ctx, u)
	})
	return append(found, slices.Concat(lost...)...)
}

// use is a subscription that an inbox knows or, without a group, a topic that an outbox has published.
type use struct {
	transport.Subscription

	at       int
	inMemory bool // see Subscription
	// stored reads the route of the group's progress or the outbox's plan.
	stored func() (swap.Route, error)
}

func (c *collector) uses(ctx context.Context) (all []use) {
	c.failed("configuration", c.source.Err)
	c.failed("inbox", c.readSubscriptions(ctx))
	for _, sub := range c.Subscriptions {
		if sub.Known {
			all = append(all, use{Subscription: sub.Subscription, inMemory: sub.InMemory, stored: func() (swap.Route, error) {
				d := c.database(ctx, c.source.Inbox.Database)
				progress, err := swap.NewInbox(inboxstore.NewRoutes(d.DB, d.dialect)).Read(ctx, sub.Subscription)
				return progress.Route, err
			}})
		}
	}
	for _, box := range c.source.Outboxes {
		_, topics, err := c.topics(ctx, box.Tables)
		c.failed("outboxes."+box.Name, err)
		for _, t := range slices.DeleteFunc(topics, func(t outboxstore.Topic) bool { return !t.Published }) {
			all = append(all, use{Subscription: transport.Subscription{Topic: t.Name}, stored: func() (swap.Route, error) {
				d := c.database(ctx, box.Database)
				plans, err := outboxstore.Routes{SQL: dbpool.NewRunner(d.DB, d.dialect, box.Prefix), In: d.DB}.Plans(ctx)
				return plans[t.Name].Route, err
			}})
		}
	}
	return all
}

func (c *collector) losses(ctx context.Context, u use) (found []Finding) {
	route, fallback := c.source.Route(u.Topic), c.source.Route("").Transport
	for _, name := range route.Names() {
		lacks, err := c.broker(ctx, name).lacks(ctx, u.Subscription)
		if err == nil && !lacks {
			continue
		}
		if route != (swap.Route{Transport: fallback}) { // otherwise the user may have no right on the routes
			stored, unread := u.stored()
			if unread == nil && !route.HasUsed(name, stored, fallback) {
				continue
			}
			err = cmp.Or(err, unread)
		}
		f := Finding{Level: Warning, Services: []int{u.at}, Subscription: u.Subscription, Transport: name}
		if err != nil {
			f.Level, f.Text = Unknown, errtext.Clean(err)
		}
		found = append(found, f)
	}
	return found
}

// lacks reports whether the broker lacks a part that a group needs or, for an empty group, the topic itself.
func (b *askedBroker) lacks(ctx context.Context, sub transport.Subscription) (bool, error) {
	finder, finds := b.Transport.(transport.Finder)
	switch {
	case b.noTables, errors.Is(b.err, ErrNoFile):
		return true, nil
	case b.err != nil, b.Process != "":
		return false, b.err
	case b.groups != nil:
		_, listed := b.groups[sub]
		return sub.Group != "" && !listed, nil
	case !finds:
		return false, errNoFinder
	case sub.Group == "":
		return LacksTopic(ctx, b.Transport, sub.Topic)
	}
	part, err := finder.FindMissing(ctx, sub.Topic, sub.Group)
	return part != "", err
}

// LacksTopic reports whether a broker is known to lack a topic. A transport answers only for a group. If two
// groups that do not exist lack the same part, that part is the topic.
func LacksTopic(ctx context.Context, t transport.Transport, topic string) (bool, error) {
	one, err := swap.FindMissing(ctx, t, topic, "seambus-none-1")
	if one == "" || err != nil {
		return false, err
	}
	other, err := swap.FindMissing(ctx, t, topic, "seambus-none-2")
	return one == other, err
}
