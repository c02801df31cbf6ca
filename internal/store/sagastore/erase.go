package sagastore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"slices"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/safetext/errtext"
)

// EachWaiting calls fn for each instance that has early events. fn must not use the database.
func (s *Store) EachWaiting(ctx context.Context, fn func(*Instance)) error {
	return s.run.Within(dbpool.LongPatience).Rows(ctx, s.db, func(rows *sql.Rows) error {
		i, err := scanAll(rows)
		if err == nil {
			fn(&i)
		}
		return err
	}, selectAll+`WHERE `+hasEarly)
}

// Erase deletes a finished instance, and any other one if unfinished is true. The audit gets an entry
// for the instance and for each of its early events.
func (s *Store) Erase(ctx context.Context, saga, id string, unfinished bool, by, why string) error {
	return s.locked(ctx, saga, id, func(ctx context.Context, tx dialect.Querier, i *Instance) error {
		if i.Status != Finished && !unfinished {
			return nil
		}
		return s.deleteWithRecord(ctx, tx, i, "erase", by, why)
	})
}

// deleteWithRecord deletes a locked instance, and writes it and its early events to the audit.
func (s *Store) deleteWithRecord(ctx context.Context, tx dialect.Querier, i *Instance, action, by, why string) error {
	const note = `INSERT INTO seambus_audit (who, why, action, grp, topic, partition_key, source, event_id, detail, at)
VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, {now})`
	for _, e := range i.Early {
		if _, err := s.run.Exec(ctx, tx, note, by, why, action, i.Saga, e.Topic, e.Envelope.PartitionKey, e.Envelope.Source, e.Envelope.ID, ""); err != nil {
			return err
		}
	}
	if _, err := s.run.Exec(ctx, tx, note, by, why, action, i.Saga, "", i.ID, "", "", "saga instance, "+string(i.Status)); err != nil {
		return err
	}
	_, err := s.Delete(ctx, tx, i.Saga, i.ID)
	return err
}

// EraseEarly removes an early event from an instance. It deletes an instance that has no other one.
func (s *Store) EraseEarly(ctx context.Context, saga, id string, early Early) error {
	return s.locked(ctx, saga, id, func(ctx context.Context, tx dialect.Querier, i *Instance) error {
		i.Early = slices.DeleteFunc(i.Early, func(e Early) bool {
			return e.Topic == early.Topic && e.Envelope.Source == early.Envelope.Source && e.Envelope.ID == early.Envelope.ID
		})
		details, err := json.Marshal(&i.Details) //nolint:musttag // the names of Envelope's fields are released API
		switch {
		case err != nil:
		case i.Status == Waiting && len(i.Early) == 0:
			_, err = s.Delete(ctx, tx, saga, id)
		default:
			_, err = s.run.Exec(ctx, tx, `UPDATE seambus_sagas SET details = $3`+byKey, id, saga, errtext.ASCIIJSON(details))
		}
		return err
	})
}

// locked waits for a running step, and calls fn if the instance still exists.
func (s *Store) locked(ctx context.Context, saga, id string, fn func(context.Context, dialect.Querier, *Instance) error) error {
	return s.run.Pool.Short(ctx, func(ctx context.Context, tx dialect.Querier) error {
		i := &Instance{Saga: saga, ID: id}
		switch err := i.scan(s.run.Row(ctx, tx, `SELECT `+content+` FROM seambus_sagas`+byKey+` {server FOR UPDATE}`, id, saga).Scan); {
		case errors.Is(err, sql.ErrNoRows):
			return nil
		case err != nil:
			return err
		}
		return fn(ctx, tx, i)
	})
}
