package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Fingerprint tells an event from another one with the same ID.
type Fingerprint struct {
	// Key is the event's partition key. Aliases are the other keys under which a copy may be stored: a
	// decoder may replace the key of the broker or of the headers.
	Key     string
	Aliases [2]string
	// Checksum is zero if it is unknown.
	Checksum int64
}

func isMissing(key string) bool { return key == "" || key == metadata.SharedKey }

// DiffersFrom reports whether the event with this key and checksum is another event. Both must differ. A
// missing key counts as equal, and an unknown checksum as different.
func (f Fingerprint) DiffersFrom(key string, checksum int64) bool {
	sameKey := isMissing(f.Key) || isMissing(key) || key == f.Key || slices.Contains(f.Aliases[:], key)
	return !sameKey && (checksum == 0 || checksum != f.Checksum)
}

// Match says which event the record of an ID belongs to.
type Match int

// The results of a comparison.
const (
	NoRecord Match = iota
	SameEvent
	OtherEvent
)

// Match compares f with the event that is stored with the ID of e among the handled IDs.
func (s *IDs) Match(ctx context.Context, tx *sql.Tx, e Event, f Fingerprint) (Match, error) {
	var key string
	var checksum int64
	err := s.run.Row(ctx, tx, `SELECT partition_key, checksum FROM seambus_inbox WHERE `+isEvent+s.run.latest(), e.Group, e.Source, e.ID, e.Topic).
		Scan(&key, &checksum)
	return matchOf(f.DiffersFrom(key, checksum), err)
}

// matchParked compares f with the parked event that has the ID of e. It reads the payload only if the keys differ.
func (s *ParkedEvents) matchParked(ctx context.Context, tx *sql.Tx, e Event, f Fingerprint) (Match, error) {
	const which = ` FROM seambus_parked WHERE ` + isParkedEvent
	var lane, headers string
	err := s.Row(ctx, tx, `SELECT partition_key`+which+s.latest(), e.rowArgs()...).Scan(&lane)
	if err != nil || !f.DiffersFrom(keyOfLane(lane), 0) {
		return matchOf(false, err)
	}
	msg := new(message.Message)
	if err = s.Row(ctx, tx, `SELECT metadata, payload`+which+s.latest(), e.rowArgs()...).Scan(&headers, (*[]byte)(&msg.Payload)); err == nil {
		msg.Metadata, err = decodeMetadata(headers)
	}
	return matchOf(f.DiffersFrom(keyOfLane(lane), Checksum(msg)), err)
}

// ErrIDTaken means that a past event was not parked, because another parked event has its ID.
var ErrIDTaken = errors.New("two different events have the ID")

// refuseTakenID returns [ErrIDTaken] if the row with this sequence contains another event than the past event p.
// It compares the keys in the messages, because a decoder may have chosen the row's lane, and has not seen p.
func (s *ParkedEvents) refuseTakenID(ctx context.Context, q dialect.Querier, p *Parked, sequence int64) error {
	var headers string
	msg := new(message.Message)
	err := s.Row(ctx, q, `SELECT metadata, payload FROM seambus_parked WHERE seq = $1`+s.latest(), sequence).Scan(&headers, (*[]byte)(&msg.Payload))
	if err == nil {
		msg.Metadata, err = decodeMetadata(headers)
	}
	if err != nil {
		return err
	}
	past := Fingerprint{Key: p.Key, Checksum: Checksum(p.Message)}
	if env, err := event.FromMessage(msg); err == nil && past.DiffersFrom(env.PartitionKey, Checksum(msg)) {
		return fmt.Errorf("%w %q, one with key %q and one with key %q", ErrIDTaken, p.ID, env.PartitionKey, p.Key)
	}
	return nil
}

func matchOf(differs bool, err error) (Match, error) {
	switch {
	case errors.Is(err, sql.ErrNoRows):
		return NoRecord, nil
	case err != nil:
		return NoRecord, err
	case differs:
		return OtherEvent, nil
	}
	return SameEvent, nil
}

// Match compares f with all records of the ID of e. It returns [SameEvent] if any of them matches.
func (s *ParkedEvents) Match(ctx context.Context, tx *sql.Tx, e Event, f Fingerprint) (Match, error) {
	if isMissing(f.Key) {
		return SameEvent, nil
	}
	handled, err := s.ids.Match(ctx, tx, e, f)
	if err != nil || handled == SameEvent {
		return handled, err
	}
	if parked, err := s.matchParked(ctx, tx, e, f); err != nil || parked != NoRecord {
		return parked, err
	}
	if handled == NoRecord { // a replay may have moved the event between the two statements
		return s.ids.Match(ctx, tx, e, f)
	}
	return handled, nil
}
