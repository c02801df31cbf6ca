package store

import (
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/dialect"
)

// The letter of a message that a decoder cannot read has no source. A backfill parks the same message
// with its source, so one event may have two rows. A discard of the letter must end both. The discard
// and the backfill lock the lane of the key, so the later one sees what the other has done.

// dropCopies deletes the waiting copies of a discarded letter without a source.
func (s *Store) dropCopies(ctx context.Context, tx *sql.Tx, letter *Parked) error {
	if letter.Source != "" {
		return nil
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

// discardedUnread returns a function that reports whether one of a backfill's events has a discarded
// letter without a source. It compares only id and key, because the payload may be erased.
func (s *Store) discardedUnread(ctx context.Context, tx *sql.Tx, b *Backfill, events []*Parked) (func(*Parked) bool, error) {
	ids := make([]string, len(events))
	for i, p := range events {
		ids[i] = p.ID
	}
	q := new(dialect.Query)
	// coalesce hides the other columns from their indexes.
	q.Add(`SELECT event_id, partition_key FROM seambus_parked {index seambus_parked_id}
WHERE coalesce(grp = ? AND topic = ? AND source IN ('', ?) AND state = 'discarded', false) AND `, b.Group, b.Topic, sourceFor("", b.Topic))
	q.In(`event_id`, ids)
	found, err := dialect.Collect(ctx, s.Runner, tx, func(rows *sql.Rows) ([2]string, error) {
		var id, lane string
		err := rows.Scan(&id, &lane)
		return [2]string{id, keyOfLane(lane)}, err
	}, q.String(), q.Args...)
	return func(p *Parked) bool { return slices.Contains(found, [2]string{p.ID, p.Key}) }, err
}
