package relay

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/broker"
	store "github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/transport"
)

// pipeline reads, publishes and marks the rows of one broker. Each pipeline has its own circuit
// breaker, workers and memory budget, so an outage or a backlog of one broker does not delay another.
type pipeline struct {
	destination

	reach    reachability
	inFlight *inFlight
	reader   *reader
	balancer *balancer
	sender   *sender
	breaker  *breaker
	marker   *marker
}

// destination is a broker and its topics. During a broker migration, a topic is published to two
// brokers and depends on both, so each such pair is a destination of its own.
type destination struct {
	name    string // empty if all topics use one transport
	topics  store.TopicFilter
	brokers []broker.Transport
}

// destinationsOf groups the topics by their routes. The default broker is first.
func destinationsOf(t transport.Transport) []destination {
	routes := broker.Of(t).Routes()
	if routes == nil {
		return []destination{{brokers: []broker.Transport{broker.Of(t)}}}
	}
	fallback := routes.Route("")
	all := []destination{{name: fallback.String(), topics: store.TopicFilter{Exclude: true}, brokers: []broker.Transport{routes.Part(fallback.Transport)}}}
	for _, topic := range slices.Sorted(maps.Keys(routes.Listed())) {
		route := routes.Route(topic)
		i := slices.IndexFunc(all, func(d destination) bool { return d.name == route.String() })
		if i == 0 {
			continue
		}
		if i < 0 {
			i, all = len(all), append(all, destination{name: route.String()})
			for _, name := range route.Names() {
				all[i].brokers = append(all[i].brokers, routes.Part(name))
			}
		}
		all[i].topics.Topics = append(all[i].topics.Topics, topic)
		all[0].topics.Topics = append(all[0].topics.Topics, topic)
	}
	return all
}

func (d destination) inDatabase() bool {
	return slices.ContainsFunc(d.brokers, func(t broker.Transport) bool { return t.Capabilities().InDatabase })
}

// newPipeline connects the components of a destination with those that all pipelines share.
func (r *runner) newPipeline(to destination, publisher message.Publisher) *pipeline {
	cfg, durable, rows := &r.cfg, r.caps.Durable, r.store.Unpublished.Of(to.topics)
	p := &pipeline{destination: to, inFlight: newInFlight(), breaker: r.newBreaker(to.name)}
	p.reader = &reader{
		cfg: cfg, store: r.store, tasks: r.tasks, durable: durable,
		rows: rows, leases: r.leases, inFlight: p.inFlight, floor: r.floor,
		pace: r.pace, poller: r.poller, breaker: p.breaker, subscriptions: r.subscriptions,
		cursor: &cursor{
			store: r.store, rows: rows, topics: to.topics, batch: cfg.Batch,
			lease: &r.leases.lease, inFlight: p.inFlight.rows, floor: r.floor, pace: r.pace,
		},
	}
	p.balancer = &balancer{
		cfg: cfg, tasks: r.tasks, durable: durable,
		leases: r.leases, inFlight: p.inFlight, reader: p.reader, breaker: p.breaker,
	}
	p.marker = &marker{
		cfg: cfg, store: r.store, tasks: r.tasks, count: &r.count,
		leases: r.leases, inFlight: p.inFlight, reader: p.reader, sweeper: r.sweeper, retentions: r.leases.retentions,
		markRetry:    r.newDBRetry(&r.stalls.marks, "outbox rows could not be marked"),
		failureRetry: r.newDBRetry(&r.stalls.failures, "failed outbox rows could not be written"),
		acks:         acks{arrived: r.acked},
	}
	p.sender = &sender{
		cfg: cfg, log: r.log, tasks: r.tasks, count: &r.count, failing: &r.failing, durable: durable,
		leases: r.leases, inFlight: p.inFlight, breaker: p.breaker, marker: p.marker,
		caller: &caller{
			transport: r.transport, caps: r.caps, publisher: publisher, payloads: cfg.Payloads, store: r.store,
			logger: r.logger, spans: r.spans, meters: r.meters, count: &r.count, acks: &p.marker.acks,
		},
		topics: make(topicCalls), inDatabase: to.inDatabase(),
	}
	return p
}

// expectRows makes the pipeline look for pending rows, because some may have been committed.
func (p *pipeline) expectRows() {
	p.reader.unread, p.reader.cursor.scanBehind, p.balancer.search.wanted = true, true, true
}

// canRead reports whether there may be pending rows, and capacity to read them.
func (p *pipeline) canRead() bool { return p.reader.unread && p.reader.hasCapacity() }

// hasBacklog reports whether pending rows may be accumulating in the table.
func (p *pipeline) hasBacklog() bool {
	return p.reader.unread && (p.reader.more || !p.reader.hasCapacity())
}

// busy reports whether the pipeline has rows to read or to publish.
func (p *pipeline) busy() bool { return p.reader.unread || p.inFlight.sending() }

// read fills the lanes with the held and pending rows that are due, and reports whether it has found
// pending rows. It calls publish as soon as they are in their lanes.
func (p *pipeline) read(ctx context.Context, now time.Time, publish func(context.Context)) (found bool, err error) {
	// Held rows come first: while the relay reads a backlog, its key has unwritten rows after each read.
	if err := p.reader.readHeld(ctx, now); err != nil {
		return false, err
	}
	if p.canRead() && !now.Before(p.reader.readAt) {
		if found, err = p.reader.readPending(ctx, now); err != nil {
			return false, err
		}
		if found {
			p.balancer.search.wanted = true
		}
		publish(ctx)
		p.reader.floor.keepForReads(ctx, now)
	}
	if err := p.reader.readOtherTopic(ctx, now); err != nil {
		return false, err
	}
	p.reader.scanBehind(ctx, now)
	p.balancer.rebalance(ctx, now)
	return found, nil
}

// dueAt returns when the pipeline has work without being woken, or zero.
func (p *pipeline) dueAt(now time.Time) (next time.Time) {
	reads := p.canRead() && p.reader.leases.tokens != nil
	if reads && !now.Before(p.reader.readAt) || len(p.inFlight.holds) > 0 {
		return now
	}
	next = earliestOf(p.marker.dueAt(), p.reader.cursor.dueAt(), p.reader.heldDueAt(), p.balancer.search.dueAt())
	if reads {
		next = earliest(next, p.reader.readAt)
	}
	if len(p.inFlight.lanes.ready) > 0 && p.breaker.until.After(now) {
		next = earliest(next, p.breaker.until)
	}
	return next
}

// reset forgets all rows, including those that were published and are not marked yet.
func (p *pipeline) reset() {
	for _, it := range p.inFlight.rows {
		p.inFlight.drop(it)
	}
	p.marker.marks = nil
	p.reader.cursor.position = position{}
}

func (p *pipeline) calling() bool   { return p.inFlight.calls > 0 }
func (p *pipeline) hasRows() bool   { return len(p.inFlight.rows) > 0 }
func (p *pipeline) unwritten() bool { return p.marker.unwritten() }
func (p *pipeline) paused() bool    { return p.breaker.isOpen() }

// pipelines has one pipeline for each destination.
type pipelines []*pipeline

func (all pipelines) any(is func(*pipeline) bool) bool { return slices.ContainsFunc(all, is) }
