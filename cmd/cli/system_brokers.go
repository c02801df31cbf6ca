package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/ops/system"
	"github.com/seambus/seambus/internal/swap"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
	"github.com/seambus/seambus/transport/watermillsql"
)

// askedBroker is a transport of a file.
type askedBroker struct {
	config.Transport
	part string                   // names it in errors
	subs []transport.Subscription // that the file lists for it

	opened transport.Transport // nil for a broker in a database or in the process
	// id identifies a broker in a database or in the process, and where describes it.
	id, where string
	// groups is nil unless the broker lists them.
	groups []sqllog.Group
}

var errNoIdentity = errors.New("the transport cannot ask its broker who it is")

// broker returns a transport by its name. The first call connects.
func (r *factReader) broker(ctx context.Context, name string) *askedBroker {
	r.opening.Lock()
	defer r.opening.Unlock()
	if b := r.brokers[name]; b != nil {
		return b
	}
	b := &askedBroker{Transport: transportsOf(r.config)[name], part: "transport " + name}
	b.subs = slices.DeleteFunc(subscriptionsIn(r.config), func(s transport.Subscription) bool { return !swap.Route(r.config.Route(s.Topic)).Uses(name) })
	r.brokers[name] = b
	r.failed(b.part, r.openBroker(ctx, b))
	return b
}

func (r *factReader) openBroker(ctx context.Context, b *askedBroker) error {
	switch s := b.Settings.(type) {
	case *sqllog.Settings:
		return r.readLog(ctx, b)
	case *watermillsql.Settings:
		for name, d := range r.databases {
			if name == s.Database || len(r.databases) == 1 {
				b.id, b.where = d.id, "Watermill's tables in "+r.config.Databases[name].URL.String()
			}
		}
		return nil
	}
	one := *r.config
	one.Transport = b.Transport
	t, closeIt, err := openOneToRead(ctx, r.file, &one, b.subs)
	switch {
	case errors.Is(err, errInProcess):
		b.id, b.where = r.file, "the memory of its process"
		return nil
	case err != nil:
		return err
	}
	r.closers = append(r.closers, closeIt)
	if _, ok := t.(transport.Identifier); !ok {
		return errNoIdentity
	}
	b.opened = t
	return nil
}

func (r *factReader) readLog(ctx context.Context, b *askedBroker) error {
	database, prefix, _ := r.config.TransportTables()
	b.where = "the log in " + r.config.Databases[database].URL.String()
	if prefix != dialect.DefaultPrefix {
		b.where += " with the prefix " + prefix
	}
	id, db, err := r.tables(ctx, database, dialect.SetLog, prefix)
	if b.id = id; err != nil || id == "" {
		return err
	}
	var groups []sqllog.Group
	if db != nil {
		if groups, err = sqllog.Groups(ctx, db, sqllog.WithTablePrefix(prefix)); err != nil {
			return err
		}
	}
	b.groups = append([]sqllog.Group{}, groups...)
	return nil
}

// withEnds asks where a subscription reads. It is not starved if events wait there.
func (r *factReader) withEnds(ctx context.Context, sub system.Subscription) system.Subscription {
	for _, name := range swap.Route(r.config.Route(sub.Topic)).Names() {
		b := r.broker(ctx, name)
		end := r.end(ctx, b, sub.Topic, sub.Group)
		var state transport.GroupState
		for _, g := range b.groups {
			if g.Topic == sub.Topic && g.Name == sub.Group {
				state = transport.GroupState{Lag: g.Lag, Members: g.Members}
			}
		}
		if inspector, ok := b.opened.(transport.Inspector); ok && (sub.Starved || !sub.Declared) {
			if found, err := inspector.Inspect(ctx, sub.Topic, sub.Group); err == nil { // it fails also for a missing topic
				state = found
			}
		}
		end.Members = state.Members
		sub.Starved = sub.Starved && state.Lag <= 0
		sub.Ends = append(sub.Ends, end)
	}
	return sub
}

// readSends asks where the file's relays publish the topics of their outboxes, and these others.
func (r *factReader) readSends(ctx context.Context, others []string) {
	var topics []string
	for _, box := range r.Outboxes {
		topics = slices.Concat(topics, box.Topics, others)
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	ends := together.Each(topics, func(topic string) (ends []system.End) {
		for _, name := range swap.Route(r.config.Route(topic)).Names() {
			if b := r.broker(ctx, name); b.canPublish(topic) {
				ends = append(ends, r.end(ctx, b, topic, ""))
			}
		}
		return ends
	})
	r.Sends = make(map[string][]system.End)
	for i, topic := range topics {
		r.Sends[topic] = ends[i]
	}
}

func (b *askedBroker) canPublish(topic string) bool {
	checker, ok := b.Settings.(transport.NeedsChecker)
	return !ok || checker.CheckNeeds(transport.Needs{Subscriptions: b.subs, Publishes: []string{topic}}) == nil
}

// end returns where a group reads a topic or, for an empty group, where the topic is published.
func (r *factReader) end(ctx context.Context, b *askedBroker, topic, group string) (end system.End) {
	if b.opened != nil {
		id, err := b.opened.(transport.Identifier).Identify(ctx, topic, group) // openBroker has checked the type
		if !r.failed(b.part, err) {
			end.Identity = id
		}
	}
	namer, _ := b.Settings.(transport.Namer)
	if opened, ok := b.opened.(transport.Namer); ok { // it also knows the queues of the subscriptions
		namer = opened
	}
	onBroker, groupOnBroker := namesOnBroker(namer, topic, group)
	end.Name = cmp.Or(b.where, fmt.Sprintf("%q on %s", onBroker, b.Name))
	if b.id != "" {
		end.Topic = fmt.Sprintf("%s %q %q", b.Name, b.id, onBroker)
		end.Group = end.Topic + " " + groupOnBroker
	}
	if b.groups != nil {
		end.Groups = make(map[string]int)
	}
	for _, g := range b.groups {
		if g.Topic == topic {
			end.Groups[g.Name] = g.Members
		}
	}
	return end
}

// namesOnBroker applies the result of a [transport.Namer], which may be nil.
func namesOnBroker(namer transport.Namer, topic, group string) (string, string) {
	if namer == nil {
		return topic, group
	}
	topics, groups := namer.Names()
	listed, ok := groups["*/"+group] // it may be empty, which is Watermill's default group
	if !ok {
		listed = cmp.Or(groups["*"], "*")
	}
	return strings.ReplaceAll(cmp.Or(topics[topic], topics["*"], "*"), "*", topic), strings.ReplaceAll(listed, "*", group)
}
