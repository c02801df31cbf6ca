package trail

import (
	"context"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/store/scan"
	"github.com/seambus/seambus/outbox"
)

// origin is the row of an event. It is zero if no outbox has the event.
type origin struct {
	box      *outbox.Operator
	sequence int64
}

// reuse returns the facts about an event that was recorded after the group had applied its id. For
// other events it returns nil.
func (e *Event) reuse(ctx context.Context, g *inboxstore.GroupReader, record string) (facts *fate.Reuse, err error) {
	if record != fate.RecordApplied || e.origin.box == nil {
		return facts, nil
	}
	id := scan.Identity{Source: e.Source, ID: e.ID}
	receipts, err := g.Receipts(ctx, []scan.Identity{id})
	r := receipts[id]
	if err != nil || !e.facts.MayReuse(r.State, r.Handled) {
		return nil, err
	}
	msgs, err := e.origin.box.Messages(ctx, e.origin.sequence)
	if msg := msgs[e.origin.sequence]; msg != nil {
		facts = &fate.Reuse{ID: e.ID, Handled: r.Handled, Applied: r.Checksum, Recorded: inboxstore.Checksum(msg), Retention: e.origin.box.Retention()}
	}
	return facts, err
}
