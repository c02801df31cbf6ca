package inbox

import (
	"fmt"

	"github.com/google/uuid"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/events/header"
	store "github.com/seambus/seambus/internal/store/inboxstore"
)

// keepReused stores a duplicate as stale if the group has handled other content under its id. A producer
// that builds ids from a counter gives an id again after a restore. A request that is repeated with a new
// time looks the same, so an operator decides.
func (b *batch) keepReused() error {
	for _, h := range b.events {
		if h.outcome != store.Duplicate || !h.mayReuseID() {
			continue
		}
		key, reused, err := b.in.store.HasOtherContent(b.ctx, b.tx, h.event)
		if err == nil && reused {
			p := h.parked(store.Keep)
			p.Reason, p.StaleVersion = store.ReasonReused, fmt.Sprintf("%020d", h.env.Version)
			if eventid.Uncounted(h.env.ID) && key == h.event.Key { // as in [backfill.markRepaired]
				setGeneration(p.Message, eventid.Reuse(h.env.Data))
			}
			reused, err = b.in.store.KeepArrived(b.ctx, b.tx, p)
		}
		if err != nil {
			return b.wrap("keep event with a reused id", err)
		}
		if reused {
			h.outcome = store.Stale
		}
	}
	return nil
}

// mayReuseID is false for a random id. It is false too for the event of a handler or a schedule, whose
// second run may record other content.
func (h *handling) mayReuseID() bool {
	if s := consume.Find(h.msg); s != nil && s.DropStale || h.replayed.Sequence != 0 || h.event.Checksum == 0 {
		return false
	}
	id, err := uuid.Parse(h.env.ID)
	random := err == nil && (id.Version() == 4 || id.Version() == 7)
	return !random && h.env.CausationID == "" && h.msg.Metadata[header.Schedule] == ""
}
