package inboxstore

import (
	"context"
	"database/sql"
	"hash/crc32"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/store/scan"
)

// A producer whose database was restored may give the id of a lost event to a new one. So each id is
// stored with a checksum of its event. If the key differs too, the group dead-letters the new event; see
// fingerprint.go. Otherwise it drops the event as a copy, and package verify finds that by the checksum.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns a number for the type and the payload of a message. It returns zero, which means
// unknown, for an encrypted message: two ciphertexts of one event differ.
func Checksum(msg *message.Message) int64 {
	env := event.Envelope{ContentType: msg.Metadata[header.ContentType], Data: msg.Payload}
	if env.Encrypted() {
		return 0
	}
	sum := crc32.Checksum([]byte(msg.Metadata[header.Type]), castagnoli)
	return 1<<32 | int64(crc32.Update(sum, castagnoli, msg.Payload))
}

// ReasonReused is the reason of an event that [Backfills.KeepReused] has stored, and the detail of its
// audit entry. [GroupReader.Reuse] finds old entries by this text.
const ReasonReused = "its id was used for an earlier event"

// actionReuse is the audit entry that keeps the key of an applied event when another one takes its id.
const actionReuse = "reuse"

// Reuse returns what the group knows about an event whose id has the receipt r. It returns nil if r is
// surely the event's own. Otherwise the caller adds the event's message with [GroupReader.AddMessage].
func (s *GroupReader) Reuse(ctx context.Context, e *fate.Event, id scan.Identity, r Receipt) (facts *fate.Reuse, err error) {
	if s.Facts.Decoder || r.sourceless { // the key need not be that of the producer
		r.Key = ""
	}
	if !e.MayReuse(r.State, r.Key, r.Handled) {
		return facts, nil
	}
	facts = &fate.Reuse{ID: id.ID, Key: r.Key, Handled: r.Handled, Applied: r.Checksum}
	var action, key string
	// coalesce hides the other columns from their indexes.
	return facts, s.tables.Each(ctx, `SELECT action, partition_key FROM seambus_audit
WHERE event_id = $1 AND coalesce(grp = $2 AND topic = $3 AND source = $4 AND (action = 'repair' AND detail = $5 OR action = $6), false)`,
		[]any{id.ID, s.Group, s.Topic, id.Source, ReasonReused, actionReuse}, []any{&action, &key}, func() {
			if action == actionReuse {
				facts.Replaced = append(facts.Replaced, key)
			} else {
				facts.Repaired = append(facts.Repaired, key)
			}
		})
}

// AddMessage adds what the message of an event says to its facts, and the record of its derived ID.
func (s *GroupReader) AddMessage(ctx context.Context, facts *fate.Reuse, e *fate.Event, source string, msg *message.Message) error {
	facts.Recorded = Checksum(msg)
	facts.FollowUp = msg.Metadata[header.CausationID] != ""
	if e.Key == "" || e.Key == facts.Key {
		return nil
	}
	derived := scan.Identity{Source: source, ID: consume.DerivedID(facts.ID, e.Key, facts.Recorded)}
	receipts, err := s.Receipts(ctx, []scan.Identity{derived})
	facts.DerivedID, facts.DerivedRecord = derived.ID, receipts[derived].State
	return err
}

// KeepReused stores events as stale whose ids the group has applied for other events. It leaves out
// an event that the group has applied or parked meanwhile, and returns the others. They must have
// [StateStale], and get the numbers from first on.
func (s *Backfills) KeepReused(ctx context.Context, tx *sql.Tx, first int64, events []*Parked) (kept []*Parked, err error) {
	for i, p := range events {
		checksum := Checksum(p.Message)
		taken, err := s.change(ctx, tx, `UPDATE seambus_inbox SET stale = 1, checksum = $5 WHERE `+isEvent+` AND stale = 0
  AND (checksum <> $5 OR checksum = 0 OR partition_key NOT IN ('', $6) AND NOT EXISTS (SELECT 1 FROM seambus_audit a
    WHERE a.event_id = $3 AND coalesce(a.grp = $1 AND a.topic = $4 AND a.source = $2 AND a.partition_key = $6 AND a.detail = $7, false)))`,
			p.Group, p.Source, p.ID, p.Topic, checksum, p.Key, ReasonReused)
		if err != nil {
			return nil, err
		}
		if !taken {
			continue
		}
		if err := s.parked.noteReplaced(ctx, tx, p.Event()); err != nil {
			return nil, err
		}
		p.Sequence = first + int64(i)
		if err := s.parked.appendStale(ctx, tx, p); err != nil {
			return nil, err
		}
		kept = append(kept, p)
	}
	return kept, nil
}
