package erase

import (
	"context"
	"math"
	"time"

	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/metadata"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/outbox"
)

// outboxTables is one outbox.
type outboxTables struct {
	tables

	store *outboxstore.Eraser
}

// relayTime is how long a relay may take to write a row that it has read to the log.
const relayTime = time.Minute

func (o *outboxTables) findIDs(ctx context.Context, s *search) error {
	return o.store.EachOfKeys(ctx, s.Keys, s.lookForHit)
}

func (o *outboxTables) read(ctx context.Context, s *search) error {
	hasRelay, err := o.store.HasRelay(ctx)
	if err != nil {
		return err
	}
	return o.store.EachWithID(ctx, s.ids(), func(row outboxstore.Found) {
		it := s.item(&Item{Topic: row.Topic, Source: row.Source, ID: row.ID, Key: row.Key, Type: row.Type})
		p := place{Place: Place{Service: o.service, Name: "outbox", State: metadata.Erased}, stage: inOutbox, sequence: row.Seq}
		it.event = fate.Event{Key: row.Key, Row: row.State, Erased: row.Erased, Recorded: row.Recorded, Published: time.Now().Add(-row.Age)}
		it.rows = append(it.rows, outboxRow{o, row.Seq, it.event})
		if row.State == outbox.StateScheduled {
			p.sequence = math.MaxInt64
		}
		wasDue := row.State == outbox.StatePending || row.State == outbox.StateHeld
		if !row.Erased {
			p.State = row.State
			p.Unhandled = outboxstore.Unpublished(row.State)
			p.erase = func(ctx context.Context) error {
				return o.store.Erase(ctx, &outboxstore.Erasure{Topic: it.Topic, ID: it.ID, Key: row.Key, Unpublished: s.Unhandled, By: s.By, Why: s.Why})
			}
		} else if wasDue && hasRelay && row.Age < relayTime {
			it.inFlight = true
		}
		it.add(p)
	})
}

// readAudit finds the reasons of earlier orders.
func (o *outboxTables) readAudit(ctx context.Context, s *search) error {
	return o.store.EachWithReason(ctx, s.ids(), func(id string) {
		for _, it := range s.byID[id] {
			it.add(place{
				Place: Place{Service: o.service, Name: "outbox", State: "in the audit"}, stage: inOutbox,
				erase: func(ctx context.Context) error { return o.store.EraseReasons(ctx, it.ID) },
			})
		}
	})
}
