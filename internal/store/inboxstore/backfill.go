package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/events/metadata"
)

// Backfills parks past events for a backfill or a repair, and keeps live events behind them.
type Backfills struct {
	*database

	ids    *IDs
	parked *ParkedEvents
	lanes  *Lanes
}

// A backfill parks past events of a topic for one group. They are handled before the live events
// that arrive meanwhile:
//
//   - While it runs, seambus_held has a row with an empty key, which holds all keys of the topic for
//     this group. An event without a key has no order, so it is never held.
//   - Past events get numbers that [Backfills.Begin] has reserved. Live events are parked with
//     higher numbers. [Lanes.Head] returns only the past events until the backfill has ended.
//   - The row is in the state 'replay', so the group's processes find it among the lanes that are
//     due, and lease it. This shows that the group is subscribed.

// everyKey is the key of the row that holds all keys. A lane never has this name, see [LaneOf].
const everyKey = ""

// BackfillEvents is the maximum number of past events of one backfill.
const BackfillEvents = 1_000_000_000

// pastEnd is the number behind the last past event. A repair does not move it, because live events that
// were parked before the repair would then count as past events.
const pastEnd = `CASE position WHEN '` + metadata.RepairPosition + `' THEN earlier_seq ELSE next_seq END`

// Backfill is the state of the last backfill of a group and topic.
type Backfill struct {
	Group, Topic    string
	First, Next     int64  // numbers of the first and the next past event
	Position        string // in the source of the events
	Events          int64  // parked so far
	Began, Finished time.Time
}

// Find returns the last backfill of a group and topic. It returns false if there was none.
func (s *Backfills) Find(ctx context.Context, q dialect.Querier, group, topic string) (b Backfill, found bool, err error) {
	var began, finished int64
	b.Group, b.Topic = group, topic
	err = s.Row(ctx, q, `SELECT first_seq, next_seq, position, events, began_at, finished_at FROM seambus_backfills WHERE grp = $1 AND topic = $2`,
		group, topic).Scan(&b.First, &b.Next, &b.Position, &b.Events, &began, &finished)
	b.Began, b.Finished = dialect.Time(began), dialect.Time(finished)
	if errors.Is(err, sql.ErrNoRows) {
		return b, false, nil
	}
	return b, err == nil, err
}

// Running returns the subscriptions whose live events wait for a backfill, and since when. It reads
// a table on which every service has rights.
func (s *Backfills) Running(ctx context.Context) ([]Backfill, error) {
	return dbpool.Collect(ctx, s.Runner, s.db, func(rows *sql.Rows) (b Backfill, err error) {
		var began int64
		err = rows.Scan(&b.Group, &b.Topic, &began)
		b.Began = dialect.Time(began)
		return b, err
	}, `SELECT grp, topic, {micros since} FROM seambus_held WHERE partition_key = $1 ORDER BY grp, topic`, everyKey)
}

// Begin reserves numbers for past events and holds all keys of the topic for the group. It
// replaces the record of an earlier backfill, which must have ended.
func (s *Backfills) Begin(ctx context.Context, tx *sql.Tx, group, topic string) (b Backfill, err error) {
	b = Backfill{Group: group, Topic: topic, Began: time.Now()}
	if b.First, err = s.reserve(ctx, tx, BackfillEvents); err != nil {
		return b, fmt.Errorf("reserve numbers: %w", err)
	}
	b.Next = b.First
	var earlier int64
	if err := s.Row(ctx, tx, `SELECT coalesce(max(`+pastEnd+`), 0) FROM seambus_backfills WHERE grp = $1 AND topic = $2`, group, topic).Scan(&earlier); err != nil {
		return b, err
	}
	if _, err = s.Exec(ctx, tx, `DELETE FROM seambus_backfills WHERE grp = $1 AND topic = $2`, group, topic); err != nil {
		return b, err
	}
	if _, err = s.Exec(ctx, tx, `INSERT INTO seambus_backfills (grp, topic, first_seq, next_seq, began_at, earlier_seq) VALUES ($1, $2, $3, $4, $5, $6)`,
		group, topic, b.First, b.Next, dialect.Micros(b.Began), earlier); err != nil {
		return b, err
	}
	_, err = s.Exec(ctx, tx, `INSERT INTO seambus_held (grp, topic, partition_key, state, since, up_to) VALUES ($1, $2, $3, 'replay', {now}, $4)`,
		group, topic, everyKey, b.First+BackfillEvents-1)
	return b, err
}

// reserve returns the first of n numbers for parked events. Events that are parked later in the
// usual way get higher numbers.
func (s *Backfills) reserve(ctx context.Context, tx *sql.Tx, n int64) (first int64, err error) {
	// Two backfills that begin at the same time must not get the same numbers.
	if _, err := s.Exec(ctx, tx, `UPDATE seambus_migrations SET name = name WHERE set_name = 'inbox' AND version = 1`); err != nil {
		return 0, err
	}
	// Other sessions take the next numbers after this one has read the counter, until it has raised it.
	const gap = 10_000_000
	if s.Name() == dialect.Postgres {
		const numbers = `CAST(pg_get_serial_sequence('seambus_parked', 'seq') AS regclass)`
		err = s.Row(ctx, tx, `SELECT setval(`+numbers+`, nextval(`+numbers+`) + CAST($1 AS bigint))`, n+gap).Scan(&first)
		return first - n + 1, err
	}
	// The other databases continue after the highest number that was ever inserted.
	mark := &Parked{Lane: lanePrefix, State: "discarded"}
	mark.DeadLetter = event.DeadLetter{ID: "backfill", Message: new(message.Message), Time: time.Now()}
	for range 2 {
		if err := s.parked.Append(ctx, tx, mark); err != nil {
			return 0, err
		}
		if err := s.Row(ctx, tx, `SELECT seq FROM seambus_parked WHERE `+isParkedEvent, mark.Event().rowArgs()...).Scan(&mark.Sequence); err != nil {
			return 0, err
		}
		if _, err := s.Exec(ctx, tx, `DELETE FROM seambus_parked WHERE seq = $1`, mark.Sequence); err != nil {
			return 0, err
		}
		first = mark.Sequence - n + 1
		mark.Sequence += n + gap
	}
	return first, nil
}

// Subscribed reports whether a process of the group has found the running backfill. held is false
// if the keys of the topic are not held any more.
func (s *Backfills) Subscribed(ctx context.Context, group, topic string) (subscribed, held bool, err error) {
	err = s.Row(ctx, s.db, `SELECT coalesce({micros not_before}, 0) > 0 FROM seambus_held WHERE `+ofLane, group, topic, everyKey).Scan(&subscribed)
	if errors.Is(err, sql.ErrNoRows) {
		return false, false, nil
	}
	return subscribed, true, err
}

// Advance records that past events were parked up to a position of their source. It returns false
// if another process has advanced or ended the backfill, or if the keys are not held any more. The
// transaction must then be rolled back.
func (s *Backfills) Advance(ctx context.Context, tx *sql.Tx, b *Backfill, events int64, position string) (bool, error) {
	return s.change(ctx, tx, `UPDATE seambus_backfills SET next_seq = next_seq + $4, events = events + $4, position = $5
WHERE grp = $1 AND topic = $2 AND next_seq = $3 AND finished_at = 0
  AND EXISTS (SELECT 1 FROM seambus_held WHERE grp = $1 AND topic = $2 AND partition_key = '')`, b.Group, b.Topic, b.Next, events, position)
}

// MaxBatch returns the maximum number of events for one call of [Backfills.ParkPast]. PostgreSQL receives
// sets as arrays, so [MaxSet] does not limit them there.
func (s *Backfills) MaxBatch() int {
	if s.Name() == dialect.Postgres {
		return 500
	}
	return 100
}

// ParkPast parks past events, which have the numbers from b.Next on. If an event has also arrived
// live and is parked, it moves to this place. An event that was parked before the backfill stays.
//
// If another parked event has the ID of one, ParkPast calls onTaken with [ErrIDTaken]. It continues
// without that event if onTaken returns nil.
func (s *Backfills) ParkPast(ctx context.Context, tx *sql.Tx, b *Backfill, events []*Parked, onTaken func(*Parked, error) error) error {
	for i, p := range events {
		p.Sequence, p.past = b.Next+int64(i), true
	}
	appendOne := func(p *Parked) (err error) {
		if p.StaleVersion != "" { // a repair out of order
			err = s.parked.appendStale(ctx, tx, p)
		} else {
			err = s.parked.Append(ctx, tx, p)
		}
		if errors.Is(err, ErrIDTaken) {
			return onTaken(p, err)
		}
		return err
	}
	lanes := each(events, (*Parked).In)
	// With this condition, PostgreSQL locks a row without writing a new version of it.
	if err := s.lanes.lockAs(ctx, tx, `'replay', `+atOnce, `{postgres  WHERE false}`, lanes); err != nil {
		return err
	}
	events, parked, err := s.notDiscarded(ctx, tx, b, events)
	var fresh []*Parked
	for i := 0; i < len(events) && err == nil; i++ {
		if p := events[i]; p.StaleVersion != "" || parked[p.ID] {
			err = appendOne(p)
		} else {
			fresh = append(fresh, p)
		}
	}
	if err == nil && len(fresh) > 0 {
		var all bool
		if all, err = s.parked.insertNew(ctx, tx, fresh); err == nil && !all {
			err = forEach(fresh, appendOne)
		}
	}
	if err == nil && len(fresh) == len(lanes) { // a new event that is ready changes nothing for a lane in replay
		lanes, err = s.lanes.onlyHeld(ctx, tx, lanes)
	}
	if err != nil || len(lanes) == 0 {
		return err
	}
	return s.lanes.settle(ctx, tx, lanes)
}

// Skip stores the IDs of at most [MaxSet] events that the group must not handle. If a copy is already parked, its
// replay drops it.
func (s *Backfills) Skip(ctx context.Context, tx *sql.Tx, events []Event) error {
	_, err := s.ids.insertUnhandled(ctx, tx, events)
	return err
}

// Past counts the past events that are not handled yet, without dead letters. due leaves out those
// behind dead letters that hold their lanes. There may be a million of these, so Past reads only the
// lanes that are being replayed for it. Each count ends at limit.
func (s *Backfills) Past(ctx context.Context, b *Backfill, limit int) (waiting, due int, err error) {
	const (
		isPast = `seq >= $1 AND seq < $2 AND state IN ('held', 'ready')`
		inLane = ` AND grp = $4 AND topic = $5 AND partition_key `
	)
	events := `JOIN seambus_parked {index seambus_parked_key} ON ` + isPast + inLane + `= lane`
	if s.Name() == dialect.Postgres { // It accepts no hint. Until the table has statistics, it would use an index of a column that is not hidden in an expression.
		events = `CROSS JOIN LATERAL (SELECT 1 FROM seambus_parked WHERE seq + 0 >= $1 AND seq + 0 < $2 AND state || '' IN ('held', 'ready')
  AND grp || '' = $4 AND topic || '' = $5 AND partition_key BETWEEN lane AND lane LIMIT $3) events`
	}
	err = s.Row(ctx, s.db, `SELECT (SELECT count(*) FROM (SELECT 1 AS one FROM seambus_parked WHERE `+isPast+` LIMIT $3) n),
  (SELECT count(*) FROM (SELECT 1 AS one FROM (
    SELECT partition_key AS lane FROM seambus_held WHERE grp = $4 AND topic = $5 AND state = 'replay') lanes `+events+` LIMIT $3) m)`,
		b.First, b.Next, limit, b.Group, b.Topic).Scan(&waiting, &due)
	return waiting, due, err
}

// End releases the keys that are held for a backfill. The live events that wait are then
// handled after the past events of their keys. It returns false if no backfill is unfinished.
func (s *Backfills) End(ctx context.Context, tx *sql.Tx, group, topic string) (bool, error) {
	ended, err := s.change(ctx, tx, `UPDATE seambus_backfills SET finished_at = $3 WHERE grp = $1 AND topic = $2 AND finished_at = 0`,
		group, topic, dialect.Micros(time.Now()))
	if err != nil || !ended {
		return false, err
	}
	if _, err := s.slow.Exec(ctx, tx, `DELETE FROM seambus_held WHERE `+ofLane, group, topic, everyKey); err != nil {
		return false, err
	}
	if s.Name() == dialect.Postgres { // its UPDATE would lock the lanes in any order
		if _, err := s.slow.Exec(ctx, tx, `SELECT count(*) FROM (SELECT FROM seambus_held WHERE grp = $1 AND topic = $2
ORDER BY partition_key COLLATE "C"`+toWrite+`) lanes`, group, topic); err != nil {
			return false, err
		}
	}
	// This statement must not depend on the lane's state, because a replay that ends at the same
	// time changes the state.
	_, err = s.slow.Exec(ctx, tx, updateLane+`not_before = CASE state WHEN 'replay' THEN not_before ELSE `+atOnce+` END, state = 'replay',
  touched = touched + 1 WHERE grp = $1 AND topic = $2 {all}`, group, topic)
	return true, err
}

// HandlesKeys reports whether a group has handled events with a key on a topic.
func (s *Backfills) HandlesKeys(ctx context.Context, q dialect.Querier, group, topic string) (handles bool, err error) {
	err = s.slow.Row(ctx, q, `SELECT EXISTS (SELECT 1 FROM seambus_versions WHERE grp = $1 AND topic = $2)
  OR EXISTS (SELECT 1 FROM seambus_inbox WHERE grp = $1 AND topic = $2 AND partition_key <> '' AND stale = 0)`, group, topic).Scan(&handles)
	return handles, err
}
