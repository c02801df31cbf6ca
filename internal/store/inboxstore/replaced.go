package inboxstore

import (
	"context"
	"database/sql"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// A higher version may replace the dead letter that holds its lane. Only the subscription can read
// versions, because they may come from its decoder. So the lane becomes due, and its replay decides.

// Reconsider makes a locked lane due if a dead letter holds it, and events wait behind the letter.
func (s *Lanes) Reconsider(ctx context.Context, tx *sql.Tx, l Lane) error {
	_, err := s.Exec(ctx, tx, replayHeld+` AND (SELECT state`+blocksLane+firstInLane+`) = 'dead'
  AND (SELECT seq`+blocksLane+firstInLane+` OFFSET 1) IS NOT NULL`, l.Group, l.Topic, l.Key)
	return err
}

// After returns at most limit events of a lane whose sequence is higher than after, by the rules of
// [Lanes.Head].
func (s *Lanes) After(ctx context.Context, q dialect.Querier, l Lease, after int64, limit int) ([]Parked, error) {
	return dbpool.Collect(ctx, s.Runner, q, func(rows *sql.Rows) (Parked, error) { return scanWithServer(rows) },
		inLeasedLane+` AND seq > $5 ORDER BY partition_key, grp, topic, seq LIMIT $6`, l.Group, l.Topic, l.Key, l.token, after, limit)
}

// LetPass ends the hold of the letter that is first in its lane. behind has the next events of the lane,
// and the last of them moves in front of the others. LetPass does nothing if the letter has changed.
func (s *Lanes) LetPass(ctx context.Context, tx *sql.Tx, letter *Parked, behind []Parked) error {
	if held, err := s.LockHeld(ctx, tx, letter.In()); err != nil || !held {
		return err
	}
	if err := s.CheckServer(ctx, tx, letter.Server); err != nil {
		return err
	}
	released, err := s.change(ctx, tx, `UPDATE seambus_parked SET holds = 0 WHERE seq = $1 AND revision = $2 AND holds = 1`, letter.Sequence, letter.Revision)
	if err != nil || !released || len(behind) == 1 {
		return err
	}
	move := func(from, to int64) {
		if err == nil {
			_, err = s.Exec(ctx, tx, `UPDATE seambus_parked SET seq = $2 WHERE seq = $1`, from, to)
		}
	}
	last := behind[len(behind)-1].Sequence
	move(last, -last) // no event has a negative sequence
	for i := len(behind) - 1; i > 0; i-- {
		move(behind[i-1].Sequence, behind[i].Sequence)
	}
	move(-last, behind[0].Sequence)
	return err
}
