package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/flow/clock"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/safetext/errtext"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/transport"
)

// Some brokers, such as SQS, cannot tell how long their messages have waited. Outboxes and inbox can: the
// age is that of the oldest published event that the group lacks. This file decides whether that age can
// be trusted, and lacking.go finds the event. If a broker cannot count either, as a Pub/Sub of Watermill
// cannot, the lag is the number of these events.

const (
	// mostRows is how many rows of outboxes one reading may read for a group.
	mostRows = 500_000
	// countDelay is how long a broker's count may be out of date. SQS needs a minute.
	countDelay = time.Minute
	// recounts is how often a reading asks the broker again for a count that it cannot explain.
	recounts     = 5
	recountPause = 200 * time.Millisecond
	// A message is on the broker shortly before its row is marked, and shortly after it is handled. A
	// group with busyEvents in busyTime nearly always has such messages, so its count is never exact.
	busyEvents = 10
	busyTime   = time.Second
	// handlerTime is the default timeout of a handler. The inbox has only the time at which a handler began.
	handlerTime = 30 * time.Second
	// handledRows is how many of an inbox's latest ids a reading searches for events of other producers.
	handledRows = 3000
)

// Why an age is unknown.
const (
	noInbox    = "The broker does not report it, and the group has no inbox that shows what it has handled."
	noOutbox   = "The broker does not report it, and no outbox is configured. Add the configuration of each producer."
	noProducer = "The broker does not report it, and the group receives events that are in none of the configured " +
		"outboxes. Add the configuration of each producer; on Kafka, allow reading the topic."
	uncounted = "The broker does not report it, and counts messages that the configured outboxes do not account for. Add the configuration of " +
		"each producer, if one is missing. Otherwise check again: the count may be out of date, or include duplicates."
	mayBeCopies = "Messages may be waiting on the migration's other broker, and only the group's inbox shows " +
		"whether they are duplicates. Add a config file of its service that lists both brokers."
	shortLived = "The broker does not report it, and an outbox deletes published events too soon. Raise its retention."
	tooMany    = "The outboxes have too many rows for one scan. seambus metrics and the console continue the scan at their next refresh."
	tooSlow    = "The scan of the outboxes and the inbox timed out. A database may be busy, or an outbox may be " +
		"large. seambus metrics and the console continue the scan at their next refresh."
)

// Age is what outboxes and inbox say about the published events that a group lacks.
type Age struct {
	// Oldest is the time since the oldest one was published, or zero.
	Oldest time.Duration
	// Repaired is the same for the events that a repair has stored, and that the group has not handled yet.
	Repaired time.Duration
	// Lacking is how many the group lacks. It may be too low if one is late, because the search then ends.
	Lacking int64
	// Doubt says why an older event may wait. If it is not empty, the age is unknown.
	Doubt string

	recount bool // another count of the broker may remove the doubt
}

// groupOf names a subscription of a service.
type groupOf struct {
	transport.Subscription

	service *fleet.Service
}

// question is a group whose age a reading needs. Its answer goes into groups.
type question struct {
	groupOf

	groups  map[transport.Subscription]GroupFacts
	handled time.Time // when the group last handled an event, or zero

	// All questions of a reading share the results of these functions, which need many queries.
	settings  func() (*inboxstore.Reader, error)
	producers func() ([]producer, error)
}

// producer is an outbox during one reading.
type producer struct {
	*outboxstore.Reader

	source  *fleet.Outbox
	service *fleet.Service
}

// readAges asks outboxes and inboxes for what brokers have not said.
func (w *Watcher) readAges(ctx context.Context, facts []Facts) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var waiting, empty []question
	producers := sync.OnceValues(func() ([]producer, error) { return w.producers(ctx, facts) })
	for i := range facts {
		s, f := &w.services[i], &facts[i]
		settings := sync.OnceValues(func() (*inboxstore.Reader, error) {
			if isSilent(f.InboxErr) { // another timeout would use up the time of the other services
				return nil, f.InboxErr
			}
			in, err := s.Inbox.Open(ctx)
			if err != nil {
				return nil, err
			}
			return in.Inspect(ctx)
		})
		for sub := range f.subscriptions() {
			g, asked := f.Broker.Groups[sub]
			a := f.activity(sub)
			q := question{groupOf{sub, s}, f.Broker.Groups, cmp.Or(a, new(inbox.Activity)).LastHandled, settings, producers}
			switch {
			case s.InProcess && a != nil && a.Reported != nil && a.Reported.Members == 0:
				f.Broker.Groups[sub] = GroupFacts{GroupState: unpublished(ctx, s, sub.Topic)}
			case !asked || g.Err != nil || g.MovedTo != "", g.Lag < 0 && a != nil && a.Reported != nil && a.Reported.Lag >= 0:
			case g.Lag != 0 && g.Oldest < 0, g.Copies != noCopies:
				waiting = append(waiting, q)
			case g.Lag == 0 && opaque(s, sub.Topic):
				empty = append(empty, q)
			case g.Lag == 0: // during a change of broker, the next answer may have no age
				w.marksOf(q.groupOf).cleared = g.Asked.Add(-countDelay)
			}
		}
	}
	w.answerWaiting(ctx, waiting)
	for _, q := range empty { // last, because they must not use up the time of the others
		w.answer(ctx, q)
	}
}

// answerWaiting answers for groups with messages on the broker. Events that pass between the broker's
// count and the search make the two differ, so it repeats both. A message that hangs stays in each count.
func (w *Watcher) answerWaiting(ctx context.Context, open []question) {
	open = slices.DeleteFunc(open, func(q question) bool { return w.answer(ctx, q) })
	for i := 0; i < recounts && len(open) > 0; i++ {
		if !clock.Sleep(ctx, recountPause) {
			return
		}
		open = slices.DeleteFunc(open, func(q question) bool { return !q.recount(ctx) || w.answer(ctx, q) })
	}
}

// recount asks the broker again. After an error it keeps the previous answer, and returns false.
func (q question) recount(ctx context.Context) bool {
	g := q.groups[q.Subscription]
	if g.count(ctx, q.service, q.Subscription, g); g.Err != nil {
		return false
	}
	g.Age = nil
	q.groups[q.Subscription] = g
	return true
}

// answer sets the age of a group. It returns false if another count may give a better one.
func (w *Watcher) answer(ctx context.Context, q question) (final bool) {
	g := q.groups[q.Subscription]
	counted := g
	if g.Copies != noCopies { // no count says how many events the group lacks
		counted.Lag = -1
	}
	age := w.ageOf(ctx, q, &counted)
	if counted.Lag != 0 {
		g.Age = age
	} else {
		// The doubts are about messages that may wait, and none does. But the group may lack lost events.
		w.marksOf(q.groupOf).cleared = g.Asked.Add(-countDelay)
		if age.Oldest > 0 || age.Repaired > 0 {
			g.Oldest = -1
			g.Age = &Age{Oldest: age.Oldest, Repaired: age.Repaired}
		}
	}
	q.groups[q.Subscription] = g
	return !age.recount
}

func (w *Watcher) marksOf(at groupOf) *marks {
	if w.marks[at] == nil {
		w.marks[at] = new(marks)
	}
	return w.marks[at]
}

func (w *Watcher) ageOf(ctx context.Context, at question, broker *GroupFacts) *Age {
	if at.service.Inbox == nil {
		return &Age{Doubt: noInbox}
	}
	s := &search{marks: w.marksOf(at.groupOf), broker: broker, left: w.mostRows, counted: make(map[scan.Identity]bool)}
	s.countedFrom = broker.At
	if delay := at.service.Broker.Transport().For(at.Topic).Capabilities().LagDelay; delay > 0 {
		s.countedFrom = broker.Asked.Add(-delay - handlerTime)
	}
	doubt, err := at.compare(ctx, s)
	switch {
	case errors.Is(err, errLimit):
		doubt = tooMany
	case err != nil && ctx.Err() != nil:
		doubt = tooSlow
	case err != nil:
		doubt = "Outboxes and inbox cannot be compared: " + errtext.Clean(err)
	}
	return &Age{Oldest: ageAt(s.oldest), Repaired: ageAt(s.repaired), Lacking: int64(len(s.counted)), Doubt: doubt, recount: s.unexplained}
}

// ageAt returns the time since t, or zero if t is zero or in the future.
func ageAt(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return max(time.Since(t), 0)
}

// compare runs a search in all outboxes, and returns why its result may be too young.
func (q question) compare(ctx context.Context, s *search) (doubt string, _ error) {
	settings, err := q.settings()
	if err != nil {
		return "", err
	}
	if err = s.begin(ctx, settings.Of(q.Topic, q.Group), brokerName(q.service)); err != nil {
		return "", err
	}
	producers, unreadable := q.producers()
	doubt, err = q.searchOutboxes(ctx, s, producers)
	// An outbox that cannot be read does not matter if the others explain the broker's count.
	if unreadable != nil && (err != nil || doubt != "" || s.broker.Lag < 0) {
		s.unexplained = false
		return "", unreadable
	}
	return doubt, err
}

func (q question) searchOutboxes(ctx context.Context, s *search, producers []producer) (doubt string, _ error) {
	in, err := q.service.Inbox.Open(ctx)
	if err != nil {
		return "", err
	}
	kept := time.Hour // each outbox of the topic has its events for at least this time
	hasTopic := false
	for _, p := range producers {
		if err = s.follow(ctx, p); err != nil {
			return "", err
		}
		if s.outboxes[p.source].hasTopic {
			hasTopic = true
			kept = min(kept, p.Retention)
		}
	}
	if s.broker.Lag == 0 {
		return "", nil
	}
	if s.broker.Lag < 0 && !hasTopic {
		doubt = q.doubtQuiet(producers)
		if doubt == "" && s.broker.Copies > maybeUnread { // the topic is not quiet
			doubt = noProducer
		}
		return doubt, nil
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

// doubtQuiet is for a topic of which neither the broker nor an outbox shows an event. The topic may be
// quiet, or its producer may not be given. It is the latter if the group has handled an event that each
// given outbox would still have.
func (q question) doubtQuiet(producers []producer) string {
	if len(producers) == 0 {
		return noOutbox
	}
	kept := slices.MinFunc(producers, func(a, b producer) int { return cmp.Compare(a.Retention, b.Retention) }).Retention
	switch {
	case kept <= groupLimit:
		return shortLived
	case time.Since(q.handled) < kept:
		return noProducer
	}
	return ""
}

// producers returns the outboxes that can be read, and the first error of the others.
// It does not wait again for those that have already timed out in this reading.
func (w *Watcher) producers(ctx context.Context, facts []Facts) (readable []producer, first error) {
	for i := range w.services {
		s := &w.services[i]
		for j, box := range s.Outboxes {
			var r *outboxstore.Reader
			err := facts[i].Outboxes[j].Err
			if !isSilent(err) {
				r, err = follow(ctx, box)
			}
			if err == nil {
				readable = append(readable, producer{r, box, s})
			} else if first == nil {
				first = fmt.Errorf("%s: %w", Place{Service: s.Name, Outbox: box.At.Name}.Where(), err)
			}
		}
	}
	return readable, first
}

func follow(ctx context.Context, box *fleet.Outbox) (*outboxstore.Reader, error) {
	op, err := box.Open(ctx)
	if err != nil {
		return nil, err
	}
	return outboxstore.Follow(ctx, op)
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
	s.unexplained = s.broker.Lag > s.mayWait()
	switch {
	case s.doubtful.After(s.cleared):
		return "The broker does not report it, and may contain events that the group has no record of for another reason: " + s.doubt + "."
	case s.unexplained:
		return uncounted
	}
	return ""
}

// mayWait returns how many messages of the broker's count the outboxes explain.
func (s *search) mayWait() int64 {
	n := int64(len(s.counted))
	for _, published := range s.ignored {
		// An ignored event leaves no record. It may wait behind an event that the group lacks.
		behind := !s.oldest.IsZero() && !published.Before(s.oldest)
		if behind || s.inOldCount(published) {
			n++
		}
	}
	if s.passing >= busyEvents {
		n += s.passing
	}
	return n
}
