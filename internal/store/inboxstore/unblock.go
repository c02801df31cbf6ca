package inboxstore

import (
	"context"
	"database/sql"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// BlockedByDeadLetters returns the lanes of a subscription that wait for a dead letter to be resolved.
func (s *Lanes) BlockedByDeadLetters(ctx context.Context, sub Subscription) ([]Lane, error) {
	keys, err := dbpool.Collect(ctx, s.run.slow, s.run.db, dbpool.Column[string], `SELECT partition_key FROM seambus_held
WHERE grp = $1 AND topic = $2 AND state = 'held' AND (SELECT holds`+blocksRow+firstInLane+`) = 1`, sub.Group, sub.Topic)
	return each(keys, func(key string) Lane { return Lane{sub.Group, sub.Topic, key} }), err
}

// Unblock makes the dead letters of lanes stop blocking, and schedules the replay of the events behind them.
func (s *Lanes) Unblock(ctx context.Context, tx *sql.Tx, lanes []Lane) error {
	if err := s.lockLanes(ctx, tx, lanes...); err != nil {
		return err
	}
	var deadLetters []int64
	for _, l := range lanes { // a plain read, because MySQL's UPDATE would lock every event of the lane
		found, err := dbpool.Collect(ctx, s.run.Runner, tx, dbpool.Column[int64], `SELECT seq`+blocksLane+` AND holds + 0 = 1`, l.Group, l.Topic, l.Key)
		if err != nil {
			return err
		}
		deadLetters = append(deadLetters, found...)
	}
	for set := range slices.Chunk(deadLetters, MaxSet) {
		_, err := s.run.Exec(ctx, tx, `UPDATE seambus_parked {mysql FORCE INDEX (PRIMARY)} SET holds = 0 WHERE seq {in $1} {noscan seq}`, dialect.List(set))
		if err != nil {
			return err
		}
	}
	return s.settle(ctx, tx, lanes)
}

// Blocking returns the sequence numbers of those dead letters that block their lanes.
func (s *ParkedEvents) Blocking(ctx context.Context, tx *sql.Tx, deadLetters []int64) ([]int64, error) {
	return dbpool.Collect(ctx, s.Runner, tx, dbpool.Column[int64],
		`SELECT seq FROM seambus_parked WHERE seq {in $1} {noscan seq} AND holds + 0 = 1`, dialect.List(deadLetters))
}
