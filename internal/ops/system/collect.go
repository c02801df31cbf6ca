package system

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// Collect asks the databases and brokers of the sources. It changes nothing, and closes what it has opened.
func Collect(ctx context.Context, sources []*Source) []Service {
	all := together.Each(sources, func(s *Source) *collector {
		c := newCollector(s)
		c.read(ctx)
		return c
	})
	var starved []string
	for _, c := range all {
		for _, sub := range c.Subscriptions {
			if sub.Starved {
				starved = append(starved, sub.Topic)
			}
		}
	}
	return together.Each(all, func(c *collector) Service {
		defer c.close()
		c.readSends(ctx, starved)
		return c.Service
	})
}

// collector fills in the facts about one source. What it cannot read goes into Unread.
type collector struct {
	Service

	source    *Source
	databases opened[askedDatabase]
	brokers   opened[askedBroker]
	failing   sync.Mutex // for Unread
}

func newCollector(s *Source) *collector {
	return &collector{Service: Service{Name: s.Name, File: s.File}, source: s}
}

// opened has the parts that were needed so far, by name. It is safe for concurrent use.
type opened[T any] struct {
	mu  sync.Mutex
	all map[string]*T
}

func (o *opened[T]) get(name string, open func(*T)) *T {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.all == nil {
		o.all = make(map[string]*T)
	}
	if o.all[name] == nil {
		o.all[name] = new(T)
		open(o.all[name])
	}
	return o.all[name]
}

// close ignores errors, because nothing was written.
func (c *collector) close() {
	for _, b := range c.brokers.all {
		if b.Close != nil {
			_ = b.Close()
		}
	}
	for _, d := range c.databases.all {
		if d.Close != nil {
			_ = d.Close()
		}
	}
}

// failed notes err, if it is not nil. It keeps one error for each part, and one part for each error.
func (c *collector) failed(part string, err error) bool {
	c.failing.Lock()
	defer c.failing.Unlock()
	noted := func(u Unread) bool { return u.Part == part || errors.Is(err, u.Err) }
	if err != nil && !slices.ContainsFunc(c.Unread, noted) {
		c.Unread = append(c.Unread, Unread{part, err})
	}
	return err != nil
}

func (c *collector) read(ctx context.Context) {
	if c.failed("configuration", c.source.Err) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(c.source.Databases)) {
		if d := c.database(ctx, name); !c.failed("databases."+name, d.err) && d.PoolSize > 0 {
			c.Pools = append(c.Pools, dbschema.Pool{Database: name, Size: d.PoolSize, Server: d.server})
		}
	}
	for _, box := range c.source.Outboxes {
		id, topics, err := c.topics(ctx, &box.At)
		c.failed("outboxes."+box.At.Name, err)
		found := Outbox{ID: cmp.Or(id, c.File+" "+box.At.Name), Relays: box.Relays}
		for _, t := range topics {
			found.Topics = append(found.Topics, t.Name)
		}
		c.Outboxes = append(c.Outboxes, found)
	}
	c.failed("inbox", c.readSubscriptions(ctx))
	c.Subscriptions = together.Each(c.Subscriptions, func(sub Subscription) Subscription { return c.withEnds(ctx, sub) })
}

// askedDatabase is a database with what its server has said.
type askedDatabase struct {
	Database

	dialect dialect.Dialect
	server  dbschema.Server
	err     error
}

// database returns a database by its name. The first call connects.
func (c *collector) database(ctx context.Context, name string) *askedDatabase {
	return c.databases.get(name, func(d *askedDatabase) {
		open := c.source.Databases[name]
		if open == nil {
			d.err = fmt.Errorf("database %.60q is not configured", name)
			return
		}
		if d.Database, d.err = open(ctx); d.err != nil || d.DB == nil {
			return
		}
		if d.dialect, d.err = dialect.For(d.DB); d.err == nil {
			d.server, d.err = dbschema.Of(d.dialect).Server(ctx, d.DB)
		}
	})
}

// tables identifies a set of tables, also if it was not created yet. The id is empty if it is unknown. The
// handle is nil unless the tables can be read.
func (c *collector) tables(ctx context.Context, at *fleet.Tables) (id string, _ *sql.DB, _ error) {
	d := c.database(ctx, at.Database)
	if d.err != nil {
		return "", nil, d.err
	}
	id = cmp.Or(d.Path, d.server.Schema) + " " + at.Prefix + at.Set
	if d.DB == nil || at.Set == "" {
		return id, nil, nil
	}
	found, err := dbschema.Of(d.dialect).TablesID(ctx, d.DB, at.Set, at.Prefix)
	switch {
	case errors.Is(err, sql.ErrNoRows), dialect.TroubleOf(err) == dialect.NoTables:
		return id, nil, nil
	case err != nil:
		return "", nil, fmt.Errorf("identify the tables: %w", err)
	case d.Path == "": // the search path may lead to another schema than the first
		id = found
	}
	if err := dbschema.Of(d.dialect).Check(ctx, d.DB, at.Set, at.Prefix); err != nil {
		return id, nil, err
	}
	return id, d.DB, nil
}

// topics returns the id of an outbox, and the topics of its latest rows.
func (c *collector) topics(ctx context.Context, at *fleet.Tables) (string, []outboxstore.Topic, error) {
	id, db, err := c.tables(ctx, at)
	if db == nil {
		return id, nil, err
	}
	box, err := outboxstore.Open(ctx, db, at.Prefix, outboxstore.Patience)
	if err != nil {
		return id, nil, err
	}
	topics, err := box.Topics.Latest(ctx)
	return id, topics, err
}

// readSubscriptions sets those that the source or its inbox names, without the retired ones.
func (c *collector) readSubscriptions(ctx context.Context) (err error) {
	for _, sub := range c.source.Declared {
		c.Subscriptions = append(c.Subscriptions, Subscription{Subscription: sub, Declared: true})
	}
	if c.source.Inbox != nil {
		err = c.readInbox(ctx)
	}
	c.Subscriptions = slices.DeleteFunc(c.Subscriptions, func(s Subscription) bool { return slices.Contains(c.source.Retired, s.Subscription) })
	return err
}

// addKnown adds the subscriptions that only the inbox knows, and the retired ones that still have events. It
// returns the activities by subscription.
func (c *collector) addKnown(known []inbox.Activity) map[transport.Subscription]inbox.Activity {
	activities := make(map[transport.Subscription]inbox.Activity)
	for i := range known {
		sub := transport.Subscription{Topic: known[i].Topic, Group: known[i].Group}
		activities[sub] = known[i]
		if a := &known[i]; a.Waiting+a.Dead > 0 && slices.Contains(c.source.Retired, sub) {
			c.Stranded = append(c.Stranded, Stranded{Subscription: sub, Waiting: a.Waiting, Dead: a.Dead, Runs: a.Reported != nil && a.Reported.Members > 0})
		}
		if sub.Topic != "" && !slices.Contains(c.source.Declared, sub) {
			c.Subscriptions = append(c.Subscriptions, Subscription{Subscription: sub})
		}
	}
	return activities
}

// readInbox adds the subscriptions that the inbox knows. It marks those as starved of which it has no event.
func (c *collector) readInbox(ctx context.Context) error {
	id, db, err := c.tables(ctx, &c.source.Inbox.At)
	c.Inbox, c.InboxUnknown = id, id == ""
	if err != nil {
		return err
	}
	if db == nil {
		for i := range c.Subscriptions {
			c.Subscriptions[i].Starved = true
		}
		return nil
	}
	in, err := inbox.New(db)
	if err != nil {
		return err
	}
	known, err := in.Activities(ctx)
	if err != nil {
		return err
	}
	activities := c.addKnown(known)
	inspector, err := inboxstore.NewInspector(db)
	if err != nil {
		return err
	}
	summaries := inboxstore.NewSummaries(db, c.database(ctx, c.source.Inbox.At.Database).dialect)
	for i := range c.Subscriptions {
		sub := &c.Subscriptions[i]
		a, stored := activities[sub.Subscription], inboxstore.Subscription{Topic: sub.Topic, Group: sub.Group}
		reported, err := summaries.Reported(ctx, []inboxstore.Subscription{stored})
		if err != nil && dialect.TroubleOf(err) != dialect.Denied { // the right to read summaries is optional
			return err
		}
		_, sub.Known = activities[sub.Subscription]
		sub.Processes = len(reported[stored].Members)
		sub.InMemory = a.Reported != nil && a.Reported.Lag >= 0
		if a.LastHandled.IsZero() && a.Waiting+a.Dead+a.Stale == 0 {
			_, handled, err := inspector.LastHandled(ctx, stored)
			if err != nil {
				return err
			}
			sub.Starved = !handled
		}
	}
	return nil
}
