package erase

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/store/scan"
)

// search finds all places of the selected events. It can run several times.
type search struct {
	Order

	services []Service
	outboxes []*outboxTables
	logs     []*logTables
	inboxes  []*inboxTables

	keys map[string]bool
	// byID has the ids to look up. Another topic or source may use the same id for an event that is not
	// selected.
	byID  map[string][]*item
	items []*item

	// These fields are those of the latest run.
	doubts []string
	unseen []subscription // whose broker has not shown what waits
}

// item is an event or a saga instance.
type item struct {
	Item

	selected bool
	letter   bool    // a dead letter on a topic, which need not have a group
	before   []place // when the item was first erased
	sighting
}

// sighting is what one run of a search has seen of an item.
type sighting struct {
	places   []place
	event    fate.Event
	rows     []outboxRow
	waits    []subscription // on a broker other than the transport sql
	inFlight bool           // a relay may still be sending it
}

// stage orders the erasure. Groups are first, so each has its record before the event is gone. Sagas
// are last, because handlers write their states until then.
type stage int

const (
	inGroup stage = iota
	inOutbox
	inLog
	inPayloadStore
	inSaga
)

type place struct {
	Place

	stage    stage
	sequence int64                       // in its table
	erase    func(context.Context) error // nil if nothing is left to do
}

func (it *item) add(p place) { it.places = append(it.places, p) }

// left returns the places that are not erased.
func (it *item) left() (places []place) {
	for _, p := range it.places {
		if p.erase != nil {
			places = append(places, p)
		}
	}
	return places
}

func newSearch(ctx context.Context, services []Service, o Order) (*search, error) {
	s := &search{Order: o, services: services, keys: make(map[string]bool), byID: make(map[string][]*item)}
	for _, key := range o.Keys {
		s.keys[metadata.KeyText(key)] = true
	}
	s.Keys = slices.Sorted(maps.Keys(s.keys))
	for _, id := range o.IDs {
		s.lookFor(id)
	}
	for i := range services {
		if err := s.open(ctx, &services[i]); err != nil {
			return nil, fmt.Errorf("service %q: %w", services[i].Name, err)
		}
	}
	return s, nil
}

// run first collects the ids of the keys from all tables, and then reads all places of these ids. One
// pass would not do: a decoder may give an event a key that only the inbox knows.
func (s *search) run(ctx context.Context) error {
	s.doubts, s.unseen = nil, nil
	for _, it := range s.items {
		it.sighting = sighting{}
	}
	for _, step := range []func() error{
		each(ctx, s, s.outboxes, (*outboxTables).findIDs),
		each(ctx, s, s.inboxes, (*inboxTables).findIDs),
		each(ctx, s, s.inboxes, (*inboxTables).peek),
		each(ctx, s, s.inboxes, (*inboxTables).findEarly),
		each(ctx, s, s.logs, (*logTables).read),
		each(ctx, s, s.outboxes, (*outboxTables).read),
		each(ctx, s, s.inboxes, (*inboxTables).read),
		each(ctx, s, s.inboxes, (*inboxTables).readSummaries),
		each(ctx, s, s.inboxes, (*inboxTables).readCopies), // after the records: a group writes both at once
		each(ctx, s, s.inboxes, (*inboxTables).readSagas),
		each(ctx, s, s.inboxes, (*inboxTables).findStarts),
		each(ctx, s, s.outboxes, (*outboxTables).readAudit),
	} {
		if err := step(); err != nil {
			return err
		}
	}
	s.readPayloads(ctx)
	for _, it := range s.selected() {
		if it.Saga == "" {
			s.addGroups(it)
		}
	}
	s.keepAwaitedInstances()
	return nil
}

// each returns a step that calls read for each set of tables.
func each[T fmt.Stringer](ctx context.Context, s *search, all []T, read func(T, context.Context, *search) error) func() error {
	return func() error {
		for _, tables := range all {
			if err := read(tables, ctx, s); err != nil {
				return fmt.Errorf("read %v: %w", tables, err)
			}
		}
		return nil
	}
}

// addGroups adds the groups of an event, and the doubts about it.
func (s *search) addGroups(it *item) {
	for _, in := range s.inboxes {
		in.addGroups(s, it)
	}
	for _, l := range s.logs {
		l.addUnread(s, it)
	}
	if !it.letter && !s.hasGroup(it.Topic, "") {
		s.doubtf("no given service has a group of topic %q: also name its consumers", it.Topic)
	}
	if it.inFlight && s.logs != nil {
		s.doubtf("a running relay may still write an erased event to the log: run the erasure again in a minute")
	}
	if it.inFlight && slices.ContainsFunc(s.services, func(of Service) bool { return of.Payloads != nil }) {
		s.doubtf("a running relay may still upload the payload of an erased event: run the erasure again in a few minutes")
	}
}

// hasGroup reports whether a given service has this group of a topic. An empty group means any.
func (s *search) hasGroup(topic, group string) bool {
	fits := func(sub subscription) bool { return sub.Topic == topic && cmp.Or(group, sub.Group) == sub.Group }
	return slices.ContainsFunc(s.Retired, fits) ||
		slices.ContainsFunc(s.services, func(of Service) bool { return slices.ContainsFunc(of.Subscriptions, fits) }) ||
		slices.ContainsFunc(s.inboxes, func(in *inboxTables) bool { return slices.ContainsFunc(in.groups, fits) })
}

func (s *search) lookFor(id string) {
	if _, known := s.byID[id]; !known && id != "" {
		s.byID[id] = nil
	}
}

// lookForHit is lookFor for an event of a selected key, unless the order leaves out its topic.
func (s *search) lookForHit(h scan.Hit) {
	if s.coversTopic(h.Topic) {
		s.lookFor(h.ID)
	}
}

func (s *search) ids() []string { return slices.Sorted(maps.Keys(s.byID)) }

// coversTopic reports whether the order selects a topic, or the one whose dead letters it has by default.
func (s *search) coversTopic(topic string) bool {
	name, dead := strings.CutSuffix(topic, "_dead")
	return len(s.Topics) == 0 || slices.ContainsFunc(s.Topics, func(chosen string) bool {
		group, found := strings.CutPrefix(name, chosen+"_")
		return topic == chosen || dead && found && s.hasGroup(chosen, group)
	})
}

// concerns reports whether e may be a selected event.
func (s *search) concerns(e *Item) bool {
	_, known := s.byID[e.ID]
	return known || s.keys[e.Key]
}

// item returns the item that a row belongs to. The source is empty in the letter of an unreadable
// message, and in a row of another program that no relay has read.
func (s *search) item(e *Item) *item {
	same := s.byID[e.ID]
	i := slices.IndexFunc(same, func(it *item) bool {
		return it.Topic == e.Topic && (it.Source == e.Source || it.Key == e.Key && (it.Source == "" || e.Source == ""))
	})
	if i < 0 {
		i, same = len(same), append(same, &item{Item: *e})
		s.byID[e.ID], s.items = same, append(s.items, same[i])
	}
	it := same[i]
	it.Source, it.Key, it.Type = cmp.Or(it.Source, e.Source), cmp.Or(it.Key, e.Key), cmp.Or(it.Type, e.Type)
	it.selected = it.selected || s.coversTopic(e.Topic) && s.names(e)
	return it
}

func (s *search) names(e *Item) bool { return s.keys[e.Key] || slices.Contains(s.IDs, e.ID) }

func (s *search) selected() []*item {
	return slices.DeleteFunc(slices.Clone(s.items), func(it *item) bool { return !it.selected })
}
