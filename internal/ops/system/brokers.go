package system

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/transport"
)

var errNoIdentity = errors.New("the transport cannot identify its broker")

// askedBroker is a transport of a source.
type askedBroker struct {
	Broker

	name string
	err  error
	// id identifies a broker in a database or in a process.
	id string
	// groups is nil unless the broker lists them.
	groups   map[transport.Subscription]transport.GroupState
	noTables bool
}

// broker returns a transport by its name. The first call connects.
func (c *collector) broker(ctx context.Context, name string) *askedBroker {
	return c.brokers.get(name, func(b *askedBroker) {
		b.name = name
		b.err = c.openBroker(ctx, b)
		c.failed("transport "+name, b.err)
	})
}

func (c *collector) openBroker(ctx context.Context, b *askedBroker) (err error) {
	b.Broker, err = c.source.Brokers[b.name](ctx)
	if b.id = b.Process; err != nil || b.Tables == nil {
		return err
	}
	var db *sql.DB
	if b.id, db, err = c.tables(ctx, b.Tables); err != nil || b.Groups == nil {
		return err
	}
	if b.noTables = db == nil; b.noTables {
		b.groups = make(map[transport.Subscription]transport.GroupState)
		return nil
	}
	b.groups, err = b.Groups(ctx, db)
	return err
}

// withEnds asks where a subscription reads. It is not starved if events wait there.
func (c *collector) withEnds(ctx context.Context, sub Subscription) Subscription {
	for _, name := range c.source.Route(sub.Topic).Names() {
		b := c.broker(ctx, name)
		end := c.end(ctx, b, sub.Topic, sub.Group)
		state := b.groups[sub.Subscription]
		if inspector := broker.Of(b.Transport); inspector.Can(broker.Inspect) && (sub.Starved || !sub.Declared) {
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

// readSends asks where the relays publish the topics of their outboxes, and these others.
func (c *collector) readSends(ctx context.Context, others []string) {
	var topics []string
	for _, box := range c.Outboxes {
		topics = slices.Concat(topics, box.Topics, others)
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	ends := together.Each(topics, func(topic string) (ends []End) {
		for _, name := range c.source.Route(topic).Names() {
			if b := c.broker(ctx, name); b.CanPublish == nil || b.CanPublish(topic) {
				ends = append(ends, c.end(ctx, b, topic, ""))
			}
		}
		return ends
	})
	c.Sends = make(map[string][]End)
	for i, topic := range topics {
		c.Sends[topic] = ends[i]
	}
}

// end returns where a group reads a topic or, for an empty group, where the topic is published.
func (c *collector) end(ctx context.Context, b *askedBroker, topic, group string) End {
	namer := b.Namer
	if open := broker.Of(b.Transport); open.Can(broker.Names) { // it also knows the queues of the subscriptions
		namer = open
	}
	onBroker, groupOnBroker := namesOnBroker(namer, topic, group)
	end := End{Transport: b.name, Kind: b.Kind, Name: cmp.Or(b.Where, fmt.Sprintf("%q on %s", onBroker, b.Kind))}
	switch identifier := broker.Of(b.Transport); {
	case b.id != "":
		end.Topic = fmt.Sprintf("%s %q %q", b.Kind, b.id, onBroker)
		end.Group = end.Topic + " " + groupOnBroker
	case identifier.Can(broker.Identify):
		if id, err := identifier.Identify(ctx, topic, group); !c.failed("transport "+b.name, err) {
			end.Identity = id
		}
	case b.err == nil:
		c.failed("transport "+b.name, errNoIdentity)
	}
	if b.groups != nil {
		end.Groups = make(map[string]int)
	}
	for sub, state := range b.groups {
		if sub.Topic == topic {
			end.Groups[sub.Group] = state.Members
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
