package system

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
)

// A broker does not tell a new queue from a deleted one, so the databases of the services decide.

var errNoFinder = errors.New("the transport cannot check its broker for missing resources")

// Losses returns a warning for each part that a broker lacks although a service has used it there. The Group
// of a finding is empty if only an outbox shows the use. An unknown finding says what could not be checked.
// The findings have no Remedy, and only the unknown ones have a Text.
func Losses(ctx context.Context, sources []*Source) []Finding {
	var uses []use
	var found []Finding
	var topics []string
	all := make([]*collector, len(sources))
	for i, s := range sources {
		all[i] = newCollector(s)
		defer all[i].close()
		topics = append(topics, s.Topics...)
		for _, sub := range s.Declared {
			topics = append(topics, sub.Topic)
		}
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	for i, own := range together.Each(all, func(c *collector) []use { return c.uses(ctx, topics) }) {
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

// use is a subscription that an inbox knows or, without a group, a topic that an outbox may have published.
type use struct {
	transport.Subscription

	at       int
	inMemory bool // see Subscription
	// published is nil for a group. It may scan the outbox, so it is called only if the topic may be missing.
	published func() (bool, error)
	// stored reads the route of the group's progress or the outbox's plan.
	stored func() (broker.Route, error)
}

func (c *collector) uses(ctx context.Context, topics []string) (all []use) {
	c.failed("configuration", c.source.Err)
	c.failed("inbox", c.readSubscriptions(ctx))
	for _, sub := range c.Subscriptions {
		if sub.Known {
			all = append(all, use{Subscription: sub.Subscription, inMemory: sub.InMemory, stored: func() (broker.Route, error) {
				d := c.database(ctx, c.source.Inbox.At.Database)
				progress, err := swap.NewInbox(inboxstore.NewRoutes(d.DB, d.dialect)).Read(ctx, sub.Subscription)
				return progress.Route, err
			}})
		}
	}
	for _, box := range c.source.Outboxes {
		_, db, err := c.tables(ctx, &box.At)
		c.failed("outboxes."+box.At.Name, err)
		if db == nil {
			continue
		}
		store, err := outboxstore.Open(ctx, db, box.At.Prefix, outboxstore.Patience)
		if c.failed("outboxes."+box.At.Name, err) {
			continue
		}
		for _, topic := range topics {
			published := func() (bool, error) { return store.Topics.HasPublished(ctx, topic) }
			all = append(all, use{Subscription: transport.Subscription{Topic: topic}, published: published, stored: func() (broker.Route, error) {
				d := c.database(ctx, box.At.Database)
				plans, err := outboxstore.Routes{SQL: dbpool.NewRunner(d.DB, d.dialect, box.At.Prefix), In: d.DB}.Plans(ctx)
				return plans[topic].Route, err
			}})
		}
	}
	return all
}

func (c *collector) losses(ctx context.Context, u use) (found []Finding) {
	route, fallback := c.source.Route(u.Topic), c.source.Route("").Transport
	for _, name := range route.Names() {
		missing, err := c.findGap(ctx, c.broker(ctx, name), u.Subscription)
		if err == nil && !missing.found {
			continue
		}
		if u.published != nil {
			published, unread := u.published()
			if unread == nil && !published {
				return nil
			}
			err = cmp.Or(err, unread)
		}
		if route != (broker.Route{Transport: fallback}) { // otherwise the user may have no right on the routes
			stored, unread := u.stored()
			if unread == nil && !route.HasUsed(name, stored, fallback) {
				continue
			}
			err = cmp.Or(err, unread)
		}
		f := Finding{Level: Warning, Services: []int{u.at}, Subscription: u.Subscription, Transport: name, Unsubscribed: missing.unsubscribed}
		if err != nil {
			f.Level, f.Text = Unknown, errtext.Clean(err)
		}
		found = append(found, f)
	}
	return found
}

// gap describes what is missing on a broker.
type gap struct {
	found        bool
	unsubscribed bool // see Finding.Unsubscribed
}

// findGap looks for a missing part that a group needs or, for an empty group, for the topic itself.
func (c *collector) findGap(ctx context.Context, b *askedBroker, sub transport.Subscription) (gap, error) {
	finder := broker.Of(b.Transport)
	switch {
	case b.noTables, errors.Is(b.err, ErrNoFile):
		return gap{found: true}, nil
	case b.err != nil, b.Process != "":
		return gap{}, b.err
	case b.groups != nil && sub.Group == "":
		lacks, err := c.logLacks(ctx, b.Tables, sub.Topic)
		return gap{found: lacks}, err
	case b.groups != nil:
		_, listed := b.groups[sub]
		return gap{found: !listed}, nil
	case !finder.Can(broker.FindMissing):
		return gap{}, errNoFinder
	case sub.Group == "":
		lacks, err := LacksTopic(ctx, b.Transport, sub.Topic)
		return gap{found: lacks}, err
	}
	part, err := finder.FindMissing(ctx, sub.Topic, sub.Group)
	if part == "" {
		return gap{}, err
	}
	// A direct sender reports a missing queue by its location, so any other part belongs to the fan-out.
	direct, _ := finder.DirectSender(sub.Topic)
	return gap{found: true, unsubscribed: direct != nil && part != finder.Locate(sub.Topic, sub.Group)}, err
}

// logLacks reports whether the transport sql lacks a topic. Its groups do not tell, because a topic may have none.
func (c *collector) logLacks(ctx context.Context, log *fleet.Tables, topic string) (lacks bool, err error) {
	const noPartitions = `SELECT count(*) = 0 FROM seambus_log_partitions WHERE topic = $1`
	d := c.database(ctx, log.Database)
	err = dbpool.NewRunner(d.DB, d.dialect, log.Prefix).Row(ctx, d.DB, noPartitions, topic).Scan(&lacks)
	return lacks, err
}

// LacksTopic reports whether a broker is known to lack a topic. A transport answers only for a group. If two
// groups that do not exist lack the same part, that part is the topic.
func LacksTopic(ctx context.Context, t transport.Transport, topic string) (bool, error) {
	one, err := broker.Of(t).FindMissing(ctx, topic, "seambus-none-1")
	if one == "" || err != nil {
		return false, err
	}
	other, err := broker.Of(t).FindMissing(ctx, topic, "seambus-none-2")
	return one == other, err
}
