package inboxstore

import (
	"context"
	"database/sql"
	"hash/crc32"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
)

// A producer whose database was restored may give the id of a lost event to a new one. The group
// drops the new event as a copy. So each id is stored with a checksum of its event, by which package
// verify tells another event from a copy.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Checksum returns a number for the type and the payload of a message. It returns zero, which means
// unknown, for an encrypted message: two ciphertexts of one event differ.
func Checksum(msg *message.Message) int64 {
	env := event.Envelope{ContentType: msg.Metadata[event.MetaContentType], Data: msg.Payload}
	if env.Encrypted() {
		return 0
	}
	sum := crc32.Checksum([]byte(msg.Metadata[event.MetaType]), castagnoli)
	return 1<<32 | int64(crc32.Update(sum, castagnoli, msg.Payload))
}

// KeepReused stores events as stale whose ids the group has applied for other events. It leaves out
// an event that the group has applied or parked meanwhile, and returns the others. They must have
// [StateStale], and get the numbers from first on.
func (s *Store) KeepReused(ctx context.Context, tx *sql.Tx, first int64, events []*Parked) (kept []*Parked, err error) {
	for i, p := range events {
		checksum := Checksum(p.Message)
		taken, err := s.change(ctx, tx, `UPDATE seambus_inbox SET stale = 1, checksum = $5 WHERE `+isEvent+` AND stale = 0
  AND (checksum <> $5 OR checksum = 0)`, p.Group, p.Source, p.ID, p.Topic, checksum)
		if err != nil {
			return nil, err
		}
		if !taken {
			continue
		}
		p.Sequence = first + int64(i)
		if err := s.appendStale(ctx, tx, p); err != nil {
			return nil, err
		}
		kept = append(kept, p)
	}
	return kept, nil
}
