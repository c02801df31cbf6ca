package inboxstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
)

// Block records that a parked event of a saga waits for a dead letter in another lane. The event is
// a deadline, or a later event of the deadline's instance. A Block is stored in the column waiting,
// so its JSON names must not change. Any other write to that column removes it.
type Block struct {
	Instance string    `json:"instance"`
	Deadline string    `json:"deadline"`
	At       time.Time `json:"at"`
	// Token identifies the deadline in the instance's row. It is empty if the blocked transaction
	// set the deadline itself.
	Token      string        `json:"token,omitempty"`
	DeadLetter DeadLetterRef `json:"dead_letter"`
}

// DeadLetterRef identifies a dead letter of the blocked event's group.
type DeadLetterRef struct {
	Sequence int64  `json:"sequence"`
	Topic    string `json:"topic"`
	ID       string `json:"id"`
}

// Reason explains the block to an operator.
func (b *Block) Reason() string {
	return fmt.Sprintf("waits for dead letter %s of topic %s, which blocks saga deadline %q", b.DeadLetter.ID, b.DeadLetter.Topic, b.Deadline)
}

// hasBlock is a condition on a parked event. It avoids reading the failures of other events.
const hasBlock = `waiting LIKE '%"block":%'`

// Block delays a parked event until the given time, unless [Delays.Unblock] ends the delay earlier.
// It does nothing if the event has changed since its delivery began.
func (s *Delays) Block(ctx context.Context, tx *sql.Tx, l Lane, p *consume.Parked, b *Block, until time.Time) error {
	if exists, err := s.lanes.LockHeld(ctx, tx, l); err != nil || !exists {
		return err
	}
	column := waitingColumn{Revision: p.Revision, Block: b}
	if p.Waiting != nil {
		column.Waiting = *p.Waiting
	}
	column.Due, column.BySchedule = until, false
	return s.writeWaiting(ctx, tx, p.Sequence, column)
}

// Unblock makes a blocked event due. It does nothing while the lane is leased, because the owner of
// the lease may have read the old due time. The block then remains, and the caller tries again.
func (s *Delays) Unblock(ctx context.Context, tx *sql.Tx, l Lane, sequence int64) error {
	woken, err := s.change(ctx, tx, `UPDATE seambus_held SET touched = touched + 1, not_before = `+atOnce+` WHERE `+ofLease, l.Group, l.Topic, l.Key, 0)
	if err != nil || !woken {
		return err
	}
	p, err := s.parked.BySequence(ctx, tx, sequence)
	if errors.Is(err, sql.ErrNoRows) || err == nil && p.Block == nil {
		return nil
	}
	if err != nil {
		return err
	}
	p.Waiting.Due = time.Now()
	return s.NoteWaiting(ctx, tx, sequence, p.Revision, p.Waiting)
}

// Blocked is a parked event with its block.
type Blocked struct {
	Block

	Sequence  int64
	Topic, ID string
}

// Blocked returns at most limit blocked events of a group, in no particular order. An event is
// still listed for a few seconds after its dead letter was resolved.
func (in *Inspector) Blocked(ctx context.Context, group string, limit int) ([]Blocked, error) {
	return readBlocked(ctx, in.run, in.db, group, limit)
}

// HasBlocked reports whether any event of a group is blocked.
func (s *QueueReader) HasBlocked(ctx context.Context, group string) (bool, error) {
	found, err := readBlocked(ctx, s.run.Within(dbpool.LongPatience), s.db, group, 1)
	return len(found) > 0, err
}

func readBlocked(ctx context.Context, run *dbpool.Runner, db *sql.DB, group string, limit int) (all []Blocked, _ error) {
	err := run.Rows(ctx, db, func(rows *sql.Rows) error {
		var e Blocked
		var text sql.NullString
		var revision int
		if err := rows.Scan(&e.Sequence, &e.Topic, &e.ID, &revision, &text); err != nil {
			return err
		}
		if b := decodeBlock(text, revision); b != nil {
			e.Block = *b
			all = append(all, e)
		}
		return nil
	}, `SELECT seq, topic, event_id, revision, waiting FROM seambus_parked {index seambus_parked_groups}
WHERE grp = $1 AND state IN ('ready', 'applying') AND `+hasBlock+` LIMIT $2`, group, limit)
	return all, err
}

// decodeBlock ignores an unreadable column, which the event's replay reports.
func decodeBlock(text sql.NullString, revision int) *Block {
	if c, _ := decodeColumn(text, revision); c != nil {
		return c.Block
	}
	return nil
}

// countBlocked counts the events of a subscription whose dead letter still blocks its key.
func (s *Lanes) countBlocked(ctx context.Context, group, topic string) (n int, _ error) {
	all, err := readBlocked(ctx, s.run.Runner, s.run.db, group, math.MaxInt32)
	if err != nil {
		return 0, err
	}
	all = slices.DeleteFunc(all, func(e Blocked) bool { return e.Topic != topic })
	for set := range slices.Chunk(all, MaxSet) {
		sequences := each(set, func(e Blocked) int64 { return e.DeadLetter.Sequence })
		dead, err := dbpool.Collect(ctx, s.run.Runner, s.run.db, dbpool.Column[int64],
			`SELECT seq FROM seambus_parked WHERE seq {in $1} AND state = 'dead' AND holds = 1`, dialect.List(sequences))
		if err != nil {
			return 0, err
		}
		n += len(slices.DeleteFunc(sequences, func(seq int64) bool { return !slices.Contains(dead, seq) }))
	}
	return n, nil
}
