//go:build !earlier

package experiments

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/seambus/seambus/bench/internal/frame"
	"github.com/seambus/seambus/bench/internal/stand"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

const blocksRead = "blocks/s"

func oldSnapshot() frame.Experiment {
	return frame.Experiment{
		Name:     "snapshot",
		Question: "How much more does an idle relay read while a backup keeps an old snapshot open?",
		How: "A relay on PostgreSQL publishes 10,000 events, and is then idle. The server counts the blocks that it reads of the outbox and " +
			"its indexes in 5 seconds. Autovacuum is off for the table, because the server would count its reads too. Once in five minutes the relay " +
			"reads all rows that were published since the snapshot began; this is not counted.",
		Needs:  []string{frame.Postgres},
		Metric: blocksRead,
		Cases: func(size frame.Size) []frame.Case {
			side := func(name string, r idleRelay) frame.Side {
				r.events = frame.Of(size, 10, 10_000, 10_000)
				r.idle = frame.Of(size, 250*time.Millisecond, 2*time.Second, 5*time.Second)
				return frame.Side{Name: name, Run: onDatabase(frame.Postgres, r.run)}
			}
			return []frame.Case{{Name: "postgres", Sides: []frame.Side{
				side("old snapshot", idleRelay{snapshot: true}),
				side("no snapshot", idleRelay{}),
			}}}
		},
	}
}

// idleRelay describes one side of the experiment "snapshot".
type idleRelay struct {
	snapshot bool // is open from before the first event
	events   int
	idle     time.Duration
}

func (r idleRelay) run(ctx context.Context, d *stand.Database) (frame.Sample, error) {
	db, err := d.OpenSized(1) // see outboxBlocks
	if err != nil {
		return nil, err
	}
	broker := memory.New(memory.WithUnread("*"))
	defer func() { _ = broker.Close() }()
	box, err := outbox.New(db, broker, outbox.WithMigrate())
	if err != nil {
		return nil, err
	}
	if _, err := db.ExecContext(ctx, `ALTER TABLE seambus_outbox SET (autovacuum_enabled = false)`); err != nil {
		return nil, err
	}
	if r.snapshot {
		backup, err := openSnapshot(ctx, d)
		if err != nil {
			return nil, err
		}
		defer func() { _ = backup.Rollback() }()
	}
	relay := stand.Start(ctx, box.Run)
	if err := r.publish(ctx, box); err != nil {
		return nil, errors.Join(err, relay.Stop())
	}
	time.Sleep(r.idle / 2) // the relay's polls become rarer
	before, errBefore := outboxBlocks(ctx, db)
	time.Sleep(r.idle)
	after, errAfter := outboxBlocks(ctx, db)
	return frame.Sample{blocksRead: (after - before) / r.idle.Seconds()}, errors.Join(errBefore, errAfter, relay.Stop())
}

func openSnapshot(ctx context.Context, d *stand.Database) (*sql.Tx, error) {
	db, err := d.Open()
	if err != nil {
		return nil, err
	}
	tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	if err != nil {
		return nil, err
	}
	if _, err := tx.ExecContext(ctx, `SELECT 1`); err != nil {
		return nil, errors.Join(err, tx.Rollback())
	}
	return tx, nil
}

// publish returns when all events are published.
func (r idleRelay) publish(ctx context.Context, box *outbox.Outbox) error {
	events := make([]event.Event, r.events)
	for i := range events {
		events[i] = placed{N: i}
	}
	err := box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, ordersTopic, events...) })
	for pending := true; pending && err == nil; {
		time.Sleep(100 * time.Millisecond)
		err = box.DB().QueryRowContext(ctx, `SELECT EXISTS (SELECT 1 FROM seambus_outbox WHERE state = 0)`).Scan(&pending)
	}
	return err
}

// outboxBlocks returns how many blocks of the outbox were read so far. A session reports its counts
// late, and only the session itself can report them at once. So db must have one connection.
func outboxBlocks(ctx context.Context, db *sql.DB) (blocks float64, err error) {
	if _, err := db.ExecContext(ctx, `SELECT pg_stat_force_next_flush()`); err != nil {
		return 0, err
	}
	err = db.QueryRowContext(ctx, `SELECT heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit
FROM pg_statio_user_tables WHERE relid = CAST('seambus_outbox' AS regclass)`).Scan(&blocks)
	return blocks, err
}
