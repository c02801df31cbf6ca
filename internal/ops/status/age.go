package status

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/transport"
)

// Some brokers, such as SQS, cannot tell how long their messages have waited. Outboxes and inbox can: the
// age is that of the oldest published event that the group lacks. This file decides whether that age can
// be trusted, and lacking.go finds the event.

const (
	// mostRows is how many rows of outboxes one reading may read for a group.
	mostRows = 500_000
	// countDelay is how long a broker's count may be out of date. SQS needs a minute.
	countDelay = time.Minute
	// handledRows is how many of an inbox's latest ids a reading searches for events of other producers.
	handledRows = 3000
)

// Why an age is unknown.
const (
	noInbox    = "The broker does not tell it, and the group has no inbox that shows what it has handled."
	noProducer = "The broker does not tell it, and the group gets events that no given outbox has. Add the configuration of each producer; on Kafka, allow reading the topic."
	shortLived = "The broker does not tell it, and an outbox deletes published events too soon. Raise its retention."
	tooMany    = "The outboxes have too many rows for one reading. seambus metrics and the console continue with their next reading."
)

// Age is what outboxes and inbox say about the published events that a group lacks.
type Age struct {
	// Oldest is the time since the oldest one was published, or zero.
	Oldest time.Duration
	// Doubt says why an older event may wait. If it is not empty, the age is unknown.
	Doubt string
}

// groupOf names a subscription of a service.
type groupOf struct {
	transport.Subscription

	service *Service
}

// producer is an outbox during one reading.
type producer struct {
	*outboxstore.Reader

	source  *OutboxSource
	service *Service
}

// readAges asks outboxes and inboxes for what brokers have not said.
func (w *Watcher) readAges(ctx context.Context, facts []Facts) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for i := range facts {
		s, f := &w.services[i], &facts[i]
		for sub := range f.subscriptions() {
			g, asked := f.Broker.Groups[sub]
			a := f.activity(sub)
			at := groupOf{sub, s}
			switch {
			case s.Broker == nil && a != nil && a.Reported != nil && *a.Reported == transport.GroupState{}:
				g = GroupFacts{GroupState: unpublished(ctx, s, sub.Topic)}
			case !asked || g.Err != nil, g.Lag < 0 && a != nil && a.Reported != nil && a.Reported.Lag >= 0:
				continue
			case g.Lag == 0:
				w.marksOf(at).cleared = g.Asked.Add(-countDelay)
			case g.Oldest < 0:
				g.Age = w.ageOf(ctx, at, &g)
			}
			f.Broker.Groups[sub] = g
		}
	}
}

func (w *Watcher) marksOf(at groupOf) *marks {
	if w.marks[at] == nil {
		w.marks[at] = new(marks)
	}
	return w.marks[at]
}

func (w *Watcher) ageOf(ctx context.Context, at groupOf, broker *GroupFacts) *Age {
	if at.service.Inbox == nil {
		return &Age{Doubt: noInbox}
	}
	s := &search{marks: w.marksOf(at), broker: broker, left: w.mostRows, counted: make(map[scan.Identity]bool)}
	doubt, err := w.compare(ctx, at, s)
	switch {
	case errors.Is(err, errLimit), err != nil && ctx.Err() != nil:
		doubt = tooMany
	case err != nil:
		doubt = "Outboxes and inbox cannot be compared: " + errtext.Clean(err)
	}
	age := &Age{Doubt: doubt}
	if !s.oldest.IsZero() {
		age.Oldest = max(time.Since(s.oldest), 0)
	}
	return age
}

// compare runs a search in all outboxes, and returns why its result may be too young.
func (w *Watcher) compare(ctx context.Context, at groupOf, s *search) (doubt string, _ error) {
	in, err := at.service.Inbox(ctx)
	if err != nil {
		return "", err
	}
	settings, err := in.Inspect(ctx)
	if err != nil {
		return "", err
	}
	if err = s.begin(ctx, settings.Of(at.Topic, at.Group), at.service.brokerName()); err != nil {
		return "", err
	}
	producers, err := w.producers(ctx)
	if err != nil {
		return "", err
	}
	kept := time.Hour // each outbox of the topic has its events for at least this time
	for _, p := range producers {
		if err = s.follow(ctx, p); err != nil {
			return "", err
		}
		if s.outboxes[p.source].hasTopic {
			kept = min(kept, p.Retention)
		}
	}
	if kept <= groupLimit { // a late event would be deleted before it counts as late
		return shortLived, nil
	}
	switch other, err := hasOtherProducer(ctx, in, s.inbox, producers, time.Now().Add(-kept/2)); {
	case err != nil:
		return "", err
	case other:
		return noProducer, nil
	}
	return s.doubtCount(), nil
}

func (w *Watcher) producers(ctx context.Context) (all []producer, _ error) {
	for i := range w.services {
		s := &w.services[i]
		for j := range s.Outboxes {
			op, err := s.Outboxes[j].Open(ctx)
			if err != nil {
				return nil, err
			}
			r, err := op.Inspect(ctx)
			if err != nil {
				return nil, err
			}
			all = append(all, producer{r, &s.Outboxes[j], s})
		}
	}
	return all, nil
}

// hasOtherProducer reports whether one of the latest events that the group has got from the broker is in
// none of the outboxes.
func hasOtherProducer(ctx context.Context, in *inbox.Inbox, g *inboxstore.GroupReader, producers []producer, since time.Time) (bool, error) {
	top, err := in.LatestHandled(ctx, inbox.HandledFilter{Limit: 1})
	if err != nil || len(top) == 0 {
		return false, err
	}
	latest, err := in.LatestHandled(ctx, inbox.HandledFilter{Topic: g.Topic, After: top[0].Sequence - handledRows, Limit: scan.Page})
	if err != nil {
		return false, err
	}
	var events []scan.Identity
	var ids []string
	for i := range latest {
		// A parked event may come from a backfill, or be older than the outbox's retention.
		if h := &latest[i]; h.Group == g.Group && !h.Parked && h.At.After(since) {
			events = append(events, scan.Identity{Source: h.Source, ID: h.ID})
			ids = append(ids, h.ID)
		}
	}
	if ids == nil {
		return false, nil
	}
	found := make(map[scan.Identity]time.Time)
	for _, p := range producers {
		if err := p.Find(ctx, g.Topic, ids, found); err != nil {
			return false, err
		}
	}
	for _, e := range events {
		if _, ok := found[e]; !ok {
			return true, nil
		}
	}
	return false, nil
}

// doubtCount compares a finished search with the broker's count. The count can only raise a doubt, or
// show that events are not on the broker which the group need not have.
func (s *search) doubtCount() string {
	if s.late() {
		return ""
	}
	if s.broker.Lag > 0 && int64(len(s.counted)) >= s.broker.Lag {
		s.cleared = s.broker.Asked.Add(-countDelay)
	}
	switch {
	case s.doubtful.After(s.cleared):
		return "The broker does not tell it, and may have events of which the group has no record for another reason: " + s.doubt + "."
	case s.oldest.IsZero() && (s.broker.Lag < 0 || s.moved.Before(s.broker.Asked.Add(-countDelay))):
		return noProducer
	}
	return ""
}
