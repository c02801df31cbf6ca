package trail

import (
	"context"
	"slices"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

// origin is a row of an event. Several outboxes may have rows with one id.
type origin struct {
	box      *outbox.Operator
	sequence int64
	source   string
	facts    fate.Event
}

// judge returns the answer for f. If the group has dropped one of the event's rows as the copy of
// another event, or with other content, it returns the answer for that row.
func (e *Event) judge(ctx context.Context, g *inboxstore.GroupReader, f fate.Facts) (fate.Answer, error) {
	answer := fate.Of(&f)
	rows := slices.DeleteFunc(slices.Clone(e.origins), func(o origin) bool { return o.source != e.Source })
	if f.Record == "" || len(rows) == 0 {
		return answer, nil
	}
	id := scan.Identity{Source: e.Source, ID: e.ID}
	receipts, err := g.Receipts(ctx, []scan.Identity{id})
	if err != nil {
		return answer, err
	}
	for _, row := range rows {
		f.Event = row.facts
		f.Event.Twin = len(rows) > 1
		if f.Reuse, err = row.reuse(ctx, g, &f.Event, id, receipts[id]); err != nil {
			return answer, err
		}
		switch a := fate.Of(&f); {
		case f.Reuse == nil:
		case a.State == fate.Missing, a.State == fate.Unknown:
			return a, nil
		case a.Kind == fate.KindChanged, f.Reuse.DerivedRecord != "":
			answer = a
		}
	}
	return answer, nil
}

// reuse returns nil if r is surely the record of this row.
func (o *origin) reuse(ctx context.Context, g *inboxstore.GroupReader, e *fate.Event, id scan.Identity, r inboxstore.Receipt) (*fate.Reuse, error) {
	facts, err := g.Reuse(ctx, e, id, r)
	if facts == nil || err != nil {
		return nil, err
	}
	msgs, err := o.box.Messages(ctx, o.sequence)
	if msgs[o.sequence] == nil {
		return nil, err
	}
	facts.Retention = o.box.Retention()
	return facts, g.AddMessage(ctx, facts, e, id.Source, msgs[o.sequence])
}
