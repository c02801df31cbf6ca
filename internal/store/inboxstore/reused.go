package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"hash/crc32"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/fate"
	"github.com/seambus/seambus/internal/events/header"
	"github.com/seambus/seambus/internal/store/scan"
)

// A producer whose database was restored may give the id of a lost event to a new one. So each id is
// stored with a checksum of its event, by which the inbox and package verify tell another event from a copy.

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

// ReasonReused is the reason of an event that [Store.KeepReused] has stored, and the detail of its
// audit entry. [GroupReader.Reuse] finds old entries by this text.
const ReasonReused = "its id was used for an earlier event"

// actionReuse is the audit entry that keeps the key of an applied event when another one takes its id.
const actionReuse = "reuse"

// Reuse returns what the group knows about an event whose id has the receipt r. It returns nil if r is
// surely the event's own. Otherwise the caller adds the event's message with [AddMessage].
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

// AddMessage adds what the message of an event says to its facts.
func AddMessage(facts *fate.Reuse, msg *message.Message) {
	facts.Recorded = Checksum(msg)
	facts.FollowUp = msg.Metadata[header.CausationID] != ""
}

// KeepReused stores events as stale whose ids the group has applied for other events. It leaves out
// an event that the group has applied or parked meanwhile, and returns the others. They must have
// [StateStale], and get the numbers from first on. One event with first zero gets the next free number.
func (s *Store) KeepReused(ctx context.Context, tx *sql.Tx, first int64, events []*Parked) (kept []*Parked, err error) {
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
		if err := s.noteReplaced(ctx, tx, p.Event()); err != nil {
			return nil, err
		}
		p.Sequence = first + int64(i)
		if err := s.appendStale(ctx, tx, p); err != nil {
			return nil, err
		}
		kept = append(kept, p)
	}
	return kept, nil
}

// noteReplaced notes the key that is stored with the id of e. A redrive of e overwrites that key.
func (s *Store) noteReplaced(ctx context.Context, tx *sql.Tx, e Event) error {
	if err := s.Row(ctx, tx, `SELECT partition_key FROM seambus_inbox WHERE `+isEvent, e.Group, e.Source, e.ID, e.Topic).Scan(&e.Key); err != nil {
		return err
	}
	return s.Note(ctx, tx, "seambus", "a repair has stored another event with the id of this handled one", actionReuse, e, "")
}

// HasOtherContent reports whether the group has applied the id of e with another checksum, and for which key.
func (s *Store) HasOtherContent(ctx context.Context, tx *sql.Tx, e Event) (key string, other bool, err error) {
	err = s.Row(ctx, tx, `SELECT partition_key FROM seambus_inbox WHERE `+isEvent+` AND stale = 0 AND checksum NOT IN (0, $5)`+s.latest(),
		e.Group, e.Source, e.ID, e.Topic, e.Checksum).Scan(&key)
	if errors.Is(err, sql.ErrNoRows) {
		return "", false, nil
	}
	return key, err == nil, err
}

// KeepArrived is [Store.KeepReused] for an event that the broker has delivered. It keeps only one event for
// an id, because the next one may be a copy of the first. It keeps none if the user may not use the audit.
func (s *Store) KeepArrived(ctx context.Context, tx *sql.Tx, p *Parked) (kept bool, err error) {
	if _, err := tx.ExecContext(ctx, `SAVEPOINT seambus_reused`); err != nil {
		return false, err
	}
	var known bool
	err = s.Row(ctx, tx, `SELECT EXISTS (SELECT 1 FROM seambus_audit
WHERE event_id = $3 AND coalesce(grp = $1 AND source = $2 AND topic = $4 AND detail = $5, false))`, p.Group, p.Source, p.ID, p.Topic, ReasonReused).Scan(&known)
	var stored []*Parked
	if err == nil && !known {
		stored, err = s.KeepReused(ctx, tx, 0, []*Parked{p})
	}
	if len(stored) > 0 {
		err = s.Note(ctx, tx, "seambus", "the group has handled other content under this id", "repair", p.Event(), ReasonReused)
	}
	if dialect.TroubleOf(err) == dialect.Denied {
		_, err = tx.ExecContext(ctx, `ROLLBACK TO SAVEPOINT seambus_reused`)
		return false, err
	}
	return len(stored) > 0, err
}
