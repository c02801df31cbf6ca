package trail

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
)

// idsOfKey returns the ids of the latest events of a key: up to [MaxEvents] from each table.
func (s *search) idsOfKey(ctx context.Context, key, topic string) ([]string, error) {
	all := make(map[string]bool)
	add := func(rows int, id func(i int) string) {
		ids := make(map[string]bool)
		for i := 0; i < rows && len(ids) < MaxEvents; i++ {
			ids[id(i)] = true
		}
		maps.Copy(all, ids)
		s.cut = s.cut || len(ids) == MaxEvents
	}
	for _, service := range s.services {
		for _, box := range service.Outboxes {
			for _, state := range []string{outbox.StateScheduled, ""} {
				rows, err := rowsOf{service.Name, box.Operator, state}.list(ctx, outbox.Filter{Key: key, Topic: topic, Limit: MaxEvents, Newest: true})
				if err != nil {
					return nil, err
				}
				add(len(rows), func(i int) string { return rows[i].ID })
			}
		}
		if service.Inbox == nil {
			continue
		}
		parked, err := Parked(ctx, service.Inbox.Inbox, inbox.Filter{Key: key, Topic: topic, Limit: MaxEvents, NoPayload: true})
		if err != nil {
			return nil, err
		}
		for page := range slices.Chunk(parked, MaxEvents) { // the stale events have their own limit
			add(len(page), func(i int) string { return page[i].ID })
		}
		// Several groups may have handled an event, so there may be more rows than events.
		handled, err := service.Inbox.LatestHandled(ctx, inbox.HandledFilter{Key: key, Topic: topic, Limit: 3 * MaxEvents})
		if err != nil {
			return nil, err
		}
		add(len(handled), func(i int) string { return handled[i].ID })
		s.cut = s.cut || len(handled) == 3*MaxEvents
	}
	return slices.Collect(maps.Keys(all)), nil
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
