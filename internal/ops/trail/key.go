package trail

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
)

// row is an event's row in a table.
type row struct {
	sequence int64
	at       time.Time
	id       string
}

// table is a table without an index on the key. A search for a key reads it from the latest row
// backwards.
type table struct {
	name string
	// list returns the rows that match a filter, newest first.
	list func(ctx context.Context, f inbox.HandledFilter) ([]row, error)
	next row // the latest row that was not read
	ids  map[string]bool
	done bool
}

// idsOfKey returns the ids of the latest events of a key.
func (s *search) idsOfKey(ctx context.Context, key, topic string) ([]string, error) {
	ids := make(map[string]bool)
	var tables []*table
	for _, service := range s.services {
		for _, box := range service.Outboxes {
			tables = append(tables, recordedIn(rowsOf{service.Name, box.Operator, ""}), recordedIn(rowsOf{service.Name, box.Operator, outbox.StateScheduled}))
		}
		if service.Inbox == nil {
			continue
		}
		tables = append(tables, handledIn(service.Name, service.Inbox.Inbox))
		parked, err := Parked(ctx, service.Inbox.Inbox, inbox.Filter{Key: key, Topic: topic, Limit: MaxEvents, NoPayload: true})
		if err != nil {
			return nil, err
		}
		for i := range parked {
			ids[parked[i].ID] = true
		}
		s.cut = s.cut || len(parked) >= MaxEvents
	}
	if err := s.readBack(ctx, tables, key, topic); err != nil {
		return nil, err
	}
	for _, t := range tables {
		maps.Copy(ids, t.ids)
	}
	return slices.Collect(maps.Keys(ids)), nil
}

// readBack reads all tables, in turns, until the search is over.
func (s *search) readBack(ctx context.Context, tables []*table, key, topic string) error {
	for rows := int64(firstRows); rows > 0 && len(tables) > 0; {
		began := time.Now()
		for _, t := range tables {
			if err := t.read(ctx, key, topic, rows); err != nil {
				return err
			}
			s.cut = s.cut || len(t.ids) == MaxEvents
		}
		tables = slices.DeleteFunc(slices.Clone(tables), func(t *table) bool { return t.done })
		rows = s.more(rows, began)
	}
	for _, t := range tables {
		s.unread = append(s.unread, fmt.Sprintf("%s: only the rows since %s were searched for the key", t.name, t.next.at.UTC().Format(time.RFC3339)))
	}
	return nil
}

// read reads the next rows.
func (t *table) read(ctx context.Context, key, topic string, rows int64) error {
	if t.next.sequence == 0 {
		if err := t.skip(ctx, 0); err != nil || t.done {
			return err
		}
	}
	after := max(t.next.sequence-rows, 0)
	// Several groups may have handled an event, so there may be more rows than events.
	found, err := t.list(ctx, inbox.HandledFilter{Key: key, Topic: topic, After: after, UpTo: t.next.sequence, Limit: 3 * MaxEvents})
	if err != nil {
		return err
	}
	for i := range found {
		if t.ids[found[i].id] = true; len(t.ids) == MaxEvents {
			t.done = true
			return nil
		}
	}
	if after == 0 {
		t.done = true
		return nil
	}
	return t.skip(ctx, after)
}

// skip finds the latest row up to a sequence, because numbers may be missing. Zero means the last one.
func (t *table) skip(ctx context.Context, upTo int64) error {
	rows, err := t.list(ctx, inbox.HandledFilter{UpTo: upTo, Limit: 1})
	if t.done = len(rows) == 0; !t.done {
		t.next = rows[0]
	}
	return err
}

// rowsOf are an outbox's rows of a state. An empty state means all except the scheduled ones.
type rowsOf struct {
	service string
	box     *outbox.Operator
	state   string
}

func (o rowsOf) String() string {
	return strings.TrimSpace(o.service + " outbox " + o.box.Name() + " " + o.state)
}

// list is like [outbox.Operator.Rows]. It returns no scheduled rows if their table is missing, or if
// the user has no right to read it.
func (o rowsOf) list(ctx context.Context, f outbox.Filter) ([]outbox.Row, error) {
	f.State = o.state
	rows, err := o.box.Rows(ctx, f)
	if o.state == outbox.StateScheduled && dialect.TroubleOf(err).HidesTable() {
		return nil, nil
	}
	return rows, err
}

// recordedIn returns a table of an outbox.
func recordedIn(o rowsOf) *table {
	return &table{name: o.String(), ids: make(map[string]bool), list: func(ctx context.Context, f inbox.HandledFilter) (all []row, err error) {
		found, err := o.list(ctx, outbox.Filter{Key: f.Key, Topic: f.Topic, After: f.After, UpTo: f.UpTo, Limit: f.Limit, Newest: true})
		for i := range found {
			all = append(all, row{found[i].Sequence, found[i].Recorded, found[i].ID})
		}
		return all, err
	}}
}

// handledIn returns an inbox's table of handled events.
func handledIn(service string, in *inbox.Inbox) *table {
	name := strings.TrimSpace(service + " inbox")
	return &table{name: name, ids: make(map[string]bool), list: func(ctx context.Context, f inbox.HandledFilter) (all []row, err error) {
		found, err := in.LatestHandled(ctx, f)
		for i := range found {
			all = append(all, row{found[i].Sequence, found[i].At, found[i].ID})
		}
		return all, err
	}}
}
