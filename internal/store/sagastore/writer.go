package sagastore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"time"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// Writer changes the instances of one saga in the transactions of handlers.
type Writer struct {
	saga               string
	overdue, retention time.Duration
	locksGaps          bool

	insert, lock, update, finish, remove *dialect.Statement
}

// NewWriter returns a writer. overdue counts from an instance's first event, retention from its end.
func NewWriter(d dialect.Dialect, saga string, overdue, retention time.Duration) *Writer {
	const update = `UPDATE seambus_sagas SET status = $3, state = $4, details = $5, updated_at = {now}`
	return &Writer{
		saga: saga, overdue: overdue, retention: retention, locksGaps: d.Name() == dialect.MySQL,
		insert: d.Statement(`INSERT INTO seambus_sagas (id, saga, ` + content + `, created_at, updated_at, due_at)
VALUES ($1, $2, 'waiting', 'null', '{}', {now}, {now}, {later $3}) ON CONFLICT (id, saga) DO NOTHING`),
		lock:   d.Statement(`SELECT ` + content + ` FROM seambus_sagas` + byKey + ` {server FOR UPDATE}`),
		update: d.Statement(update + byKey),
		finish: d.Statement(update + `, due_at = {later $6}` + byKey),
		remove: d.Statement(deleteIt),
	}
}

// Lock returns an instance and locks it until tx ends. If the instance does not exist, Lock inserts a
// waiting one. likelyNew only chooses which statement is tried first.
//
// On MySQL the insert is always first. Above READ COMMITTED, a search for a missing row locks the
// gap. Two transactions can both have that lock, and then deadlock when they insert, even for
// different ids.
func (w *Writer) Lock(ctx context.Context, tx *sql.Tx, id string, likelyNew bool) (*Instance, error) {
	i := &Instance{Saga: w.saga, ID: id, Status: Waiting, State: []byte("null")}
	for insert := likelyNew || w.locksGaps; ; insert = true { // a sweep may delete the row between the statements
		if insert {
			if n, err := exec(ctx, tx, w.insert, id, w.saga, w.overdue.Microseconds()); err != nil || n > 0 {
				return i, err
			}
		}
		if err := i.scan(tx.QueryRowContext(ctx, w.lock.Text, w.lock.Args(id, w.saga)...).Scan); !errors.Is(err, sql.ErrNoRows) {
			return i, err
		}
	}
}

// Save writes a locked instance. Each write of a finished instance starts its retention again. A
// waiting instance without early events is deleted.
func (w *Writer) Save(ctx context.Context, tx *sql.Tx, i *Instance) error {
	details, err := json.Marshal(&i.Details) //nolint:musttag // the names of Envelope's fields are released API
	if err != nil {
		return err
	}
	s, args := w.update, []any{i.ID, w.saga, string(i.Status), errtext.ASCIIJSON(i.State), errtext.ASCIIJSON(details)}
	switch {
	case i.Status == Finished:
		s, args = w.finish, append(args, w.retention.Microseconds())
	case i.Status == Waiting && len(i.Early) == 0:
		s, args = w.remove, args[:2]
	}
	_, err = exec(ctx, tx, s, args...)
	return err
}

func exec(ctx context.Context, tx *sql.Tx, s *dialect.Statement, args ...any) (int64, error) {
	return dbpool.Changed(tx.ExecContext(ctx, s.Text, s.Args(args...)...))
}
