package erase

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/broker"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/flow/together"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/transport"
)

const retentionTimeout = 30 * time.Second

// peek finds the events that wait on brokers. Only the broker has those of a producer without an outbox.
func (in *inboxTables) peek(ctx context.Context, s *search) error {
	var peeks []peek
	for _, service := range in.users {
		for _, sub := range in.groups {
			if !s.coversTopic(sub.Topic) || slices.Contains(s.Retired, sub) {
				continue
			}
			for _, t := range broker.Of(service.Transport).Each(sub.Topic) {
				switch {
				case isLog(t), !t.Exists() && len(service.Logs) > 0:
				case t.Can(broker.Peek):
					peeks = append(peeks, peek{broker: t, sub: sub})
				case !t.Exists() || t.Capabilities().Durable:
					s.unseen = append(s.unseen, sub)
				}
			}
		}
	}
	for _, p := range together.Each(peeks, func(p peek) peek { return s.peek(ctx, p) }) {
		for _, e := range p.found {
			it := s.item(e)
			it.waits = append(it.waits, p.sub)
		}
		if p.err != nil {
			s.unseen = append(s.unseen, p.sub)
			s.doubtf("it is unknown which events wait on the broker for group %q: %v", p.sub.Group, p.err)
		}
	}
	return ctx.Err()
}

// peek is a look at the messages that wait for one group.
type peek struct {
	broker transport.Peeker
	sub    subscription
	found  []*Item
	err    error
}

// peek returns p with its result. It does not change s.
func (s *search) peek(ctx context.Context, p peek) peek {
	p.err = p.broker.Peek(ctx, p.sub.Topic, p.sub.Group, func(msg *message.Message) {
		if e := eventOf(p.sub.Topic, msg); e.ID != "" && s.concerns(e) {
			p.found = append(p.found, e)
		}
	})
	return p
}

// onBroker says whether an event waits for a group.
func (s *search) onBroker(it *item, sub subscription) fate.Broker {
	has := slices.Contains(it.waits, sub) || slices.ContainsFunc(s.logs, func(l *logTables) bool { return l.hasFor(it, sub.Group) })
	return fate.Broker{Has: has, Lacks: !has && !slices.Contains(s.unseen, sub)}
}

// eventOf names the event of a message as an inbox without a decoder does.
func eventOf(topic string, msg *message.Message) *Item {
	key := metadata.KeyText(transport.Key(msg))
	env, err := event.FromMessage(msg)
	if err != nil {
		return &Item{Topic: topic, ID: metadata.KeyText(msg.UUID), Key: key}
	}
	return &Item{Topic: topic, Source: env.Source, ID: env.ID, Key: cmp.Or(env.PartitionKey, key), Type: env.Type}
}

// describeBrokers returns a sentence for each topic and each broker of its services.
func (s *search) describeBrokers(ctx context.Context) (all []string) {
	used := make(map[[2]string]bool)
	for _, it := range s.selected() {
		for _, p := range it.places {
			used[[2]string{it.Topic, p.Service}] = it.Saga == ""
		}
	}
	for of, isEvent := range used {
		for i := range s.services {
			if service := &s.services[i]; isEvent && service.Name == of[1] {
				all = append(all, describeTopic(ctx, service, of[0])...)
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func describeTopic(ctx context.Context, service *Service, topic string) (texts []string) {
	all := broker.Of(service.Transport)
	for _, t := range all.Each(topic) {
		text := "the sql transport keeps no content of erased events"
		if !isLog(t) && (t.Exists() || len(service.Logs) == 0) {
			text = describeBroker(ctx, t, topic)
		}
		texts = append(texts, fmt.Sprintf("topic %q: %s", topic, text))
	}
	for _, t := range all.Unused(topic) {
		if caps := t.Capabilities(); caps.Durable && !isLog(t) {
			texts = append(texts, fmt.Sprintf("topic %q: it is unknown whether %s carried the topic earlier and still has copies", topic, caps.Name))
		}
	}
	return texts
}

func describeBroker(ctx context.Context, t broker.Transport, topic string) string {
	const unknown = "it is unknown what the broker still has, and for how long: "
	switch {
	case !t.Exists():
		return unknown + "there is no connection"
	case !t.Capabilities().Durable:
		return "the broker is in memory, and may have copies until its process ends"
	case !t.Can(broker.Retention):
		return unknown + "it does not report a retention"
	}
	ctx, cancel := context.WithTimeout(ctx, retentionTimeout)
	defer cancel()
	switch kept, err := t.Retention(ctx, topic); {
	case err != nil:
		return unknown + errtext.Clean(err)
	case kept < 0:
		return "the broker still has the published events, and its retention is unlimited"
	default:
		return fmt.Sprintf("the broker still has the events that were published in the last %v; this retention ends for all of them by %s, "+
			"and the broker may delete them later than that", kept, time.Now().Add(kept).UTC().Format("2006-01-02 15:04 MST"))
	}
}
