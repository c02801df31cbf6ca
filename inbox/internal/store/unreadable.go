package store

import (
	"bytes"
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/dialect"
)

// The letter of a message that a decoder cannot read has no source. A backfill parks the same message
// with its source, so one event may have two rows. A discard of the letter must end both. The discard
// and the backfill lock the lane of the key, so the later one sees what the other has done.

// lockKeyless takes the place of that lock for events without a key, whose lanes depend on their source.
// It locks a lane that has no events.
func (s *Store) lockKeyless(ctx context.Context, tx *sql.Tx, group, topic string) error {
	l := Lane{Group: group, Topic: topic, Key: lanePrefix}
	if err := s.lockLane(ctx, tx, l); err != nil {
		return err
	}
	return s.settle(ctx, tx, l)
}

// dropCopies deletes the waiting copies of a discarded letter without a source.
func (s *Store) dropCopies(ctx context.Context, tx *sql.Tx, letter *Parked) error {
	if letter.Source != "" {
		return nil
	}
	if letter.Key == "" {
		if err := s.lockKeyless(ctx, tx, letter.Group, letter.Topic); err != nil {
			return err
		}
	}
	copies, err := dialect.Collect(ctx, s.Runner, tx, func(rows *sql.Rows) (c Parked, err error) {
		c.Group, c.Topic = letter.Group, letter.Topic
		err = rows.Scan(&c.Sequence, &c.Lane)
		return c, err
	}, `SELECT seq, partition_key FROM seambus_parked {index seambus_parked_id} WHERE event_id = $1 AND grp = $2 AND topic = $3 AND `+Replay.allowed()+`
  AND payload = (SELECT payload FROM seambus_parked WHERE seq = $4)`, letter.ID, letter.Group, letter.Topic, letter.Sequence)
	for i := 0; i < len(copies) && err == nil; i++ {
		if c := &copies[i]; keyOfLane(c.Lane) == letter.Key {
			if err = s.wakeFor(ctx, tx, c); err == nil { // later events must not wait for the copy's delay
				_, err = s.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE seq = $1`, c.Sequence)
			}
		}
	}
	return err
}

// notDiscarded returns the events of a backfill that have no discarded letter without a source. After
// an erasure only id and key can be compared. So the audit lists the others, which may be of another source.
func (s *Store) notDiscarded(ctx context.Context, tx *sql.Tx, b *Backfill, events []*Parked) ([]*Parked, error) {
	ids := make([]string, len(events))
	for i, p := range events {
		ids[i] = p.ID
	}
	q := new(dialect.Query)
	// coalesce hides the other columns from their indexes.
	q.Add(`SELECT event_id, partition_key, payload FROM seambus_parked {index seambus_parked_id}
WHERE coalesce(grp = ? AND topic = ? AND source IN ('', ?) AND state = 'discarded', false) AND `, b.Group, b.Topic, sourceFor("", b.Topic))
	q.In(`event_id`, ids)
	type letter struct {
		id, lane string
		payload  []byte
	}
	letters, err := dialect.Collect(ctx, s.Runner, tx, func(rows *sql.Rows) (l letter, err error) {
		err = rows.Scan(&l.id, &l.lane, &l.payload)
		return l, err
	}, q.String(), q.Args...)
	if err != nil {
		return nil, err
	}
	var rest []*Parked
	for _, p := range events {
		same := func(l letter) bool {
			return l.id == p.ID && keyOfLane(l.lane) == p.Key && (len(l.payload) == 0 || bytes.Equal(l.payload, p.Message.Payload))
		}
		if !slices.ContainsFunc(letters, same) {
			rest = append(rest, p)
		} else if err := s.Note(ctx, tx, "seambus", "an unreadable message with this id and key was discarded", "skip", p.Event(), ""); err != nil {
			return nil, err
		}
	}
	return rest, nil
}
