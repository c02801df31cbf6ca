// Package trail reads the history of events from outboxes and inboxes: when an event was recorded
// and published, what happened to it in each group, and which events it caused. It changes nothing.
package trail

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/ops/fleet"
	"github.com/seambus/seambus/internal/store/inboxstore"
)

// The kinds of a [Step].
const (
	Recorded  = "recorded"
	Published = "published"
	Waiting   = "waiting"
	Failed    = "failed"
	Handled   = "handled"
	Stale     = "stale"
	Dead      = "dead"
	Redriven  = "redriven"
	Retried   = "retried"
	Stopped   = "stopped"
	Discarded = "discarded"
	Erased    = "erased"
	Dropped   = "dropped" // not this event, but a copy, or a scheduled event with its id
	Unknown   = "unknown"
)

// Step is an entry in the history of an event. A step of the kind Unknown stands for a missing
// record.
type Step struct {
	Time    time.Time `json:"time,omitzero"`
	Service string    `json:"service,omitempty"`
	Place   string    `json:"place"` // for example "outbox default" or "group shipping"
	What    string    `json:"what"`  // one of the constants
	Text    string    `json:"text,omitempty"`
	// Group is empty for a step of an outbox.
	Group string `json:"-"`
	// Attempt is set if the step is a failed attempt of a handler.
	Attempt *event.Failure `json:"-"`

	place time.Time // sorts the step instead of Time, if set
}

func (s *Step) order() time.Time {
	if s.place.IsZero() {
		return s.Time
	}
	return s.place
}

// Event is an event and its history.
type Event struct {
	ID       string `json:"id"`
	Topic    string `json:"topic"`
	Type     string `json:"type,omitempty"`
	Key      string `json:"key,omitempty"`
	Source   string `json:"source,omitempty"`
	CausedBy string `json:"caused_by,omitempty"`
	// Answers has an entry for each known group of the topic.
	Answers []Answer `json:"answers"`
	Steps   []Step   `json:"steps"`
	Caused  []*Event `json:"caused,omitempty"`

	seen     time.Time // the earliest step, except that a scheduled event counts from when it was queued
	queued   time.Time // when a relay moved a scheduled event to the outbox
	parked   time.Time // in an inbox; not every parked event has a step with a time
	sequence int64     // in the outbox, or otherwise in an inbox; orders events with the same time
	complete bool      // all steps are known
	facts    fate.Event
	origins  []origin
	records  map[groupIn]string // see [fate.Facts] Record
}

// learn fills in the fields that are still empty.
func (e *Event) learn(kind, key, source, cause string) {
	e.Type, e.Key, e.Source, e.CausedBy = cmp.Or(e.Type, kind), cmp.Or(e.Key, key), cmp.Or(e.Source, source), cmp.Or(e.CausedBy, cause)
}

func (e *Event) add(s Step) { e.Steps = append(e.Steps, s) }

// Has reports whether the history has a step of this kind.
func (e *Event) Has(what string) bool {
	return slices.ContainsFunc(e.Steps, func(s Step) bool { return s.What == what })
}

// MaxEvents is the maximum number of events in one history.
const MaxEvents = 100

// Result is what a search has found.
type Result struct {
	Events []*Event
	// Unread says in a sentence for each table what was not searched because of [Scope.Within].
	Unread []string
	// Cut is true if there are more events than [MaxEvents].
	Cut bool
}

// search collects events, each once. An id is unique in its topic.
type search struct {
	Scope

	services []fleet.Service
	began    time.Time
	upTo     map[rowsOf]time.Time // see [search.ended]
	cut      bool
	events   map[[2]string]*Event
	groups   map[*inbox.Inbox]*inboxstore.Reader
	pauses   map[*inbox.Inbox][]inbox.Pause
	blockers Blockers
}

func newSearch(services []fleet.Service, scope Scope) *search {
	return &search{
		Scope: scope, services: services, began: time.Now(), events: make(map[[2]string]*Event), groups: make(map[*inbox.Inbox]*inboxstore.Reader),
		pauses: make(map[*inbox.Inbox][]inbox.Pause), upTo: make(map[rowsOf]time.Time), blockers: make(Blockers),
	}
}

// once returns the value of a key in known. If it is not there, once asks for it and remembers it.
func once[K comparable, V any](known map[K]V, key K, ask func() (V, error)) (value V, err error) {
	value, found := known[key]
	if !found {
		if value, err = ask(); err == nil {
			known[key] = value
		}
	}
	return value, err
}

// Pauses returns the paused subscriptions of an inbox. It returns none if the table does not exist yet,
// or if the user has no right to read it.
func Pauses(ctx context.Context, in *inbox.Inbox) ([]inbox.Pause, error) {
	all, err := in.Pauses(ctx)
	if dialect.TroubleOf(err).HidesTable() {
		return nil, nil
	}
	return all, err
}

// pause returns the pause of a subscription, or nil if it is not paused. It asks the inbox once.
func (s *search) pause(ctx context.Context, in *inbox.Inbox, topic, group string) (*inbox.Pause, error) {
	all, err := once(s.pauses, in, func() ([]inbox.Pause, error) { return Pauses(ctx, in) })
	if i := slices.IndexFunc(all, func(p inbox.Pause) bool { return p.Topic == topic && p.Group == group }); i >= 0 {
		return &all[i], nil
	}
	return nil, err
}

func (s *search) event(topic, id string) *Event {
	e := s.events[[2]string{topic, id}]
	if e == nil {
		e = &Event{ID: id, Topic: topic, Answers: []Answer{}, Steps: []Step{}, records: make(map[groupIn]string)}
		s.events[[2]string{topic, id}] = e
	}
	return e
}

// ByID returns the event with this id, with the events that it caused. One id may name events of
// several topics. The result is empty if nothing is known of the event.
func ByID(ctx context.Context, services []fleet.Service, id string, scope Scope) (r Result, err error) {
	s := newSearch(services, scope)
	if err := s.find(ctx, id); err != nil {
		return r, err
	}
	r.Events = s.sorted()
	for next := r.Events; len(next) > 0; {
		if next, err = s.caused(ctx, next); err != nil {
			return r, err
		}
	}
	for o, at := range s.upTo {
		r.Unread = append(r.Unread, fmt.Sprintf("%s: only the rows up to %s were searched for caused events", o, at.UTC().Format(time.RFC3339)))
	}
	slices.Sort(r.Unread)
	r.Cut = s.cut
	return r, nil
}

// Of returns the events with these ids, without those that they caused. It uses only indexes.
func Of(ctx context.Context, services []fleet.Service, ids []string) ([]*Event, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	s := newSearch(services, Quick)
	err := s.find(ctx, ids...)
	return s.sorted(), err
}

// ByKey returns the latest [MaxEvents] events of a partition key, oldest first. If topic is empty, it returns
// those of all topics.
func ByKey(ctx context.Context, services []fleet.Service, key, topic string) (r Result, err error) {
	s := newSearch(services, Scope{})
	ids, err := s.idsOfKey(ctx, key, topic)
	if err == nil {
		err = s.find(ctx, ids...)
	}
	if err != nil {
		return r, err
	}
	r.Events = slices.DeleteFunc(s.sorted(), func(e *Event) bool { return e.Key != key || topic != "" && e.Topic != topic })
	// Older events come from only some of the tables, so they would leave gaps in the history.
	r.Events, r.Cut = r.Events[max(len(r.Events)-MaxEvents, 0):], len(r.Events) > MaxEvents
	return r, nil
}

// find reads everything about the events with these ids.
func (s *search) find(ctx context.Context, ids ...string) error {
	for _, service := range s.services {
		for _, box := range service.Outboxes {
			if err := s.readOutbox(ctx, service.Name, box.Operator, ids); err != nil {
				return err
			}
		}
	}
	for _, service := range s.services { // an inbox's record can only be explained once the outbox's row is known
		if service.Inbox != nil {
			if err := s.readInbox(ctx, service.Name, service.Inbox.Inbox, ids); err != nil {
				return err
			}
		}
	}
	for _, e := range s.events {
		if e.complete { // found earlier
			continue
		}
		if err := s.answer(ctx, e); err != nil {
			return err
		}
		slices.SortStableFunc(e.Steps, func(a, b Step) int {
			return cmp.Or(cmp.Compare(timeless(a), timeless(b)), a.order().Compare(b.order()))
		})
		e.seen, e.complete = cmp.Or(e.queued, e.Steps[0].Time, e.parked), true
	}
	return nil
}

// timeless sorts steps without a time behind the others.
func timeless(s Step) int {
	if s.Time.IsZero() {
		return 1
	}
	return 0
}

func (s *search) sorted() []*Event {
	all := make([]*Event, 0, len(s.events))
	for _, e := range s.events {
		all = append(all, e)
	}
	sortEvents(all)
	return all
}

func sortEvents(all []*Event) {
	slices.SortFunc(all, func(a, b *Event) int {
		return cmp.Or(a.seen.Compare(b.seen), strings.Compare(a.Topic, b.Topic), cmp.Compare(a.sequence, b.sequence), strings.Compare(a.ID, b.ID))
	})
}

// cause returns the id of the event whose handler recorded an event with this metadata.
func cause(metadata map[string]string) string { return metadata[header.CausationID] }
