package experiments

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/event"
)

func wholePathSQLite() frame.Experiment {
	return frame.Experiment{
		Name:     "wholepath-sqlite",
		Question: "How fast is the whole path on SQLite, beside the two transactions that it needs at least?",
		How: "The workload of \"wholepath\" with `InTx` and `Handle`, and 4,000 events. All sides have the pool of a configuration file with its " +
			"defaults: one connection, WAL, and `synchronous` FULL. \"plain\" has no relay and no transport. One goroutine commits an order " +
			"with its encoded event, and then the event's id with the invoice. \"Each\" has `outbox.WithSharedTransactions` and `bus.Each`, so events " +
			"share their commits. The slower the disk syncs, the less it matters what else a transaction does.",
		Metric: frame.Rate,
		Cases: func(size frame.Size) []frame.Case {
			l := load{service: stand.SQLite, pool: 1, events: frame.Of(size, 50, 1000, 4000)}
			alone := l
			alone.keys = shopKeys - 1 // so it has one producer
			return []frame.Case{{Name: "sqlite", Sides: []frame.Side{
				l.side("seambus", endless(service{Topics: 1}.start)), alone.side("plain", endless(plainTransactions)),
				l.side("seambus, Each", endless(viaSeambus{each: true, shared: true}.onSQL)),
			}}}
		},
	}
}

// endless gives a path a context that never ends. For any other, SQLite's driver starts a goroutine with each statement.
func endless(start startPath) startPath {
	return func(ctx context.Context, s *shop) (path, error) { return start(context.WithoutCancel(ctx), s) }
}

// plainTransactions is a path without Seambus, which handles each event right after its commit.
func plainTransactions(ctx context.Context, s *shop) (path, error) {
	db, err := s.d.OpenAsService(ctx, 1)
	if err == nil {
		_, err = db.ExecContext(ctx, `CREATE TABLE jobs (id INTEGER PRIMARY KEY, body BLOB); CREATE TABLE handled (id text PRIMARY KEY)`)
	}
	transact := func(insert string, arg any, more func(*sql.Tx) error) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, insert, arg)
		if err = errors.Join(err, more(tx)); err != nil {
			return errors.Join(err, tx.Rollback())
		}
		return tx.Commit()
	}
	return path{stop: func() error { return nil }, place: func(e placed) error {
		body, err := json.Marshal(e) //nolint:musttag // the event of the other side
		return errors.Join(err,
			transact(`INSERT INTO jobs (body) VALUES (?)`, body, func(tx *sql.Tx) error { return execIn(ctx, tx)(s.insertOrder, e.N) }),
			transact(`INSERT INTO handled VALUES (?)`, event.NewID(), func(tx *sql.Tx) error { return s.bill(e, execIn(ctx, tx)) }))
	}}, err
}
