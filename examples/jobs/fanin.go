package main

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/outbox"
)

var Batches = event.NewTopic("batches", BatchDeadline{}, BatchEnded{})

// BatchDeadline ends a batch that still waits for parts.
type BatchDeadline struct{ Batch string }

func (BatchDeadline) EventType() string      { return "batch.deadline" }
func (e BatchDeadline) PartitionKey() string { return e.Batch }

// BatchEnded comes once for each batch. Missing is zero if all parts have finished in time.
type BatchEnded struct {
	Batch   string
	Missing int
}

func (BatchEnded) EventType() string      { return "batch.ended" }
func (e BatchEnded) PartitionKey() string { return e.Batch }

// FanIn counts the parts of batches. Register OnDeadline as a handler of Batches.
type FanIn struct{ Outbox *outbox.Outbox }

// Begin must run in the transaction that records the parts. Record them only if the id is new.
// You may delete the row of an ended batch, but never use its id again.
func (f FanIn) Begin(ctx context.Context, tx *sql.Tx, id string, parts int, deadline time.Time) (isNew bool, err error) {
	res, err := tx.ExecContext(ctx, `INSERT INTO batches VALUES ($1, $2, false) ON CONFLICT DO NOTHING`, id, parts)
	if err != nil {
		return false, err
	}
	if n, err := res.RowsAffected(); err != nil || n == 0 {
		return false, err
	}
	if parts == 0 {
		deadline = time.Now()
	}
	return true, f.Outbox.RecordAt(ctx, tx, Batches, deadline, BatchDeadline{id})
}

// PartDone must be called from a job's handler, so that the inbox counts each job only once.
func (f FanIn) PartDone(ctx context.Context, id string) error {
	return f.update(ctx, id, `UPDATE batches SET missing = missing - 1, ended = (missing = 1)`)
}

func (f FanIn) OnDeadline(ctx context.Context, e BatchDeadline) error {
	return f.update(ctx, e.Batch, `UPDATE batches SET ended = true`)
}

func (f FanIn) update(ctx context.Context, id, statement string) error {
	var missing int
	var ended bool
	err := inbox.Tx(ctx).QueryRowContext(ctx, statement+` WHERE id = $1 AND NOT ended RETURNING missing, ended`, id).Scan(&missing, &ended)
	if errors.Is(err, sql.ErrNoRows) {
		return nil // the batch has ended before
	} else if err != nil || !ended {
		return err
	}
	return f.Outbox.Record(ctx, inbox.Tx(ctx), Batches, BatchEnded{id, missing})
}
