package trail

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/outbox"
)

// idsPerTable is one more than a history shows, which reveals whether the key has more events.
const idsPerTable = MaxEvents + 1

// idsOfKey returns the IDs of a key's latest events in each table.
func (s *search) idsOfKey(ctx context.Context, key, topic string) (all []string, _ error) {
	for _, service := range s.services {
		for _, box := range service.Outboxes {
			for _, state := range []string{outbox.StateScheduled, ""} {
				rows, err := rowsOf{service.Name, box.Operator, state}.list(ctx, outbox.Filter{Key: key, Topic: topic, Limit: idsPerTable, Newest: true})
				if err != nil {
					return nil, err
				}
				for i := range rows {
					all = append(all, rows[i].ID)
				}
			}
		}
		if service.Inbox == nil {
			continue
		}
		in := service.Inbox.Inbox
		parked, parkedErr := latestParked(ctx, in, inbox.Filter{Key: key, Topic: topic})
		stale, staleErr := latestParked(ctx, in, inbox.Filter{Key: key, Topic: topic, State: inbox.StateStale})
		handled, handledErr := latestHandled(ctx, in, inbox.HandledFilter{Key: key, Topic: topic})
		if err := cmp.Or(parkedErr, staleErr, handledErr); err != nil {
			return nil, err
		}
		all = slices.Concat(all, parked, stale, handled)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// latestIDs collects up to idsPerTable distinct IDs. An inbox has a row for each group of an event.
type latestIDs []string

func (ids *latestIDs) add(id string) {
	if !ids.full() && !slices.Contains(*ids, id) {
		*ids = append(*ids, id)
	}
}

func (ids *latestIDs) full() bool { return len(*ids) == idsPerTable }

func latestParked(ctx context.Context, in *inbox.Inbox, f inbox.Filter) (ids latestIDs, _ error) {
	found, err := in.Select(ctx, f, "") // the inbox lists only from the oldest event
	if err != nil {
		return nil, err
	}
	f.Limit, f.NoPayload = idsPerTable, true
	for rest := slices.Sorted(slices.Values(found.Sequences)); len(rest) > 0 && !ids.full(); {
		from := max(len(rest)-idsPerTable, 0)
		rows, err := in.Parked(ctx, f.Only(rest[from:]...))
		if err != nil {
			return nil, err
		}
		for i := range slices.Backward(rows) {
			ids.add(rows[i].ID)
		}
		rest = rest[:from]
	}
	return ids, nil
}

func latestHandled(ctx context.Context, in *inbox.Inbox, f inbox.HandledFilter) (ids latestIDs, _ error) {
	for f.Limit = 3 * idsPerTable; ; {
		rows, err := in.LatestHandled(ctx, f)
		for i := range rows {
			ids.add(rows[i].ID)
			f.UpTo = rows[i].Sequence - 1
		}
		if err != nil || ids.full() || len(rows) < f.Limit || f.UpTo == 0 {
			return ids, err
		}
	}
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
