package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// cancelBy contains the ways to cancel an event.
var cancelBy = map[string]func(context.Context, *outbox.Outbox, *sql.Tx, note) (int64, error){
	"key": func(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, n note) (int64, error) {
		return box.CancelKey(ctx, tx, notes, n.Key)
	},
	"id": func(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, n note) (int64, error) {
		return box.Cancel(ctx, tx, notes, n.ID)
	},
}

func TestCancelLeavesOtherTopicsAlone(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		box, ctx := newBox(t, db, newFake()), t.Context()
		for by, cancel := range cancelBy {
			for _, name := range []string{by, by + "é", by + strings.Repeat("x", 255-len(by))} {
				e := note{Key: name, ID: name}
				recordAt(t, box, inAnHour(), e)
				check(t, box.InTx(ctx, func(tx *sql.Tx) error {
					check(t, box.RecordAt(ctx, tx, event.NewTopic("bills", note{}), inAnHour(), e))
					n, err := cancel(ctx, box, tx, e)
					if n != 1 {
						t.Errorf("%s: %d cancelled, want 1", name, n)
					}
					return err
				}))
			}
		}
		bills, err := newOperator(t, db).Rows(ctx, outbox.Filter{State: outbox.StateScheduled, Topic: "bills"})
		if all := scheduledRows(t, db); err != nil || len(bills) != 6 || all != 6 {
			t.Errorf("%d rows are left, %d of the other topic, %v; want 6 and 6", all, len(bills), err)
		}
	})
}

// All transactions of a round stay open, so one that waits for another never returns.
//
// InnoDB also locks the gap before a deleted row that is the first of its page, and the numbers of guards
// are random. So the table must fit into one page, with the deleted rows of two rounds.
func TestPostponingDoesNotLockOtherKeys(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		box := newBox(t, db, newFake())
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		defer stop()
		for _, level := range []sql.IsolationLevel{sql.LevelRepeatableRead, sql.LevelReadCommitted} {
			for by, cancel := range cancelBy {
				execute(t, db, "DELETE FROM seambus_outbox_scheduled WHERE due_at > 0")
				for round, when := range []time.Time{inAnHour(), inAnHour(), inAnHour(), time.Now()} {
					if d.Name == dialect.MySQL && round%2 == 0 {
						execute(t, db, "ALTER TABLE seambus_outbox_scheduled FORCE") // removes deleted rows
					}
					var open []*sql.Tx
					for _, key := range []string{"11", "12", "10", "110", "1"} {
						name := fmt.Sprint(level, by, key)
						tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: level})
						check(t, err)
						open = append(open, tx)
						n, err := cancel(ctx, box, tx, note{Key: name, ID: name})
						if err == nil {
							err = box.RecordAt(ctx, tx, notes, when, note{Key: name, ID: name})
						}
						if err != nil || n != int64(min(round, 1)) {
							t.Fatalf("%s, round %d: %d cancelled, %v", name, round, n, err)
						}
					}
					for _, tx := range open {
						check(t, tx.Commit())
					}
				}
			}
		}
	})
}

func TestRelayDeletesOldLocksOfCancelledKeys(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, db *sql.DB) {
		box, ctx := newBox(t, db, newFake()), t.Context()
		cancel := func(keys ...string) {
			for _, key := range keys {
				check(t, box.InTx(ctx, func(tx *sql.Tx) error {
					_, err := box.CancelKey(ctx, tx, notes, key)
					return err
				}))
			}
		}
		cancel("old", "used again")
		makeDue(t, db)
		cancel("used again", "new")
		start(t, ctx, box)
		await.That(t, "two of three locks are left", func() bool {
			var n int
			check(t, db.QueryRow("SELECT count(*) FROM seambus_outbox_scheduled").Scan(&n))
			return n == 2
		})
	})
}

func TestOldSnapshotDoesNotMissTheFirstEventOfAKey(t *testing.T) {
	t.Parallel()
	eachServer(t, func(t *testing.T, db *sql.DB) {
		box, ctx := newBox(t, db, newFake()), t.Context()
		tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead})
		check(t, err)
		defer func() { _ = tx.Rollback() }()
		check(t, tx.QueryRow("SELECT count(*) FROM seambus_outbox_scheduled").Scan(new(int)))
		_, err = postpone(ctx, db, sql.LevelRepeatableRead, box, "a", time.Hour)
		check(t, err)
		if n, err := box.CancelKey(ctx, tx, notes, "a"); n != 1 && (err == nil || !strings.Contains(err.Error(), "40001")) {
			t.Errorf("%d cancelled, %v; want 1, or a serialization failure", n, err)
		}
	})
}

// postpone replaces the events of a key. It repeats the transaction after a serialization failure or
// a deadlock, which both have the SQLSTATE 40001.
func postpone(ctx context.Context, db *sql.DB, level sql.IsolationLevel, box *outbox.Outbox, key string, by time.Duration) (cancelled int64, err error) {
	for {
		tx, err := db.BeginTx(ctx, &sql.TxOptions{Isolation: level})
		if err != nil {
			return 0, err
		}
		if cancelled, err = box.CancelKey(ctx, tx, notes, key); err == nil {
			err = box.RecordAt(ctx, tx, notes, time.Now().Add(by), note{Key: key})
		}
		if err == nil {
			err = tx.Commit()
		}
		_ = tx.Rollback()
		if err == nil || !strings.Contains(err.Error(), "40001") {
			return cancelled, err
		}
	}
}

// The events of one key are due while they are postponed. Those of the other key are never due.
func TestPostponedEventsAreEitherCancelledOrPublished(t *testing.T) {
	t.Parallel()
	const workers, rounds = 3, 15
	for _, level := range []sql.IsolationLevel{sql.LevelReadCommitted, sql.LevelRepeatableRead, sql.LevelSerializable} {
		t.Run(level.String(), func(t *testing.T) {
			t.Parallel()
			eachDialect(t, func(t *testing.T, db *sql.DB) {
				box := newBox(t, db, newFake())
				recordAt(t, box, inAnHour(), note{Key: "late"})
				start(t, t.Context(), box)
				var cancelled atomic.Int64
				var wg sync.WaitGroup
				for range workers {
					wg.Go(func() {
						for range rounds {
							for key, by := range map[string]time.Duration{"soon": time.Millisecond, "late": time.Hour} {
								n, err := postpone(t.Context(), db, level, box, key, by)
								if err != nil || key == "late" && n != 1 {
									t.Errorf("%s: %d cancelled, %v", key, n, err)
								}
								cancelled.Add(n)
							}
						}
					})
				}
				wg.Wait()
				box.Committed()
				await.That(t, "only the late event is left", func() bool { return scheduledRows(t, db) == 1 && count(t, db, "state <> 3") == 0 })
				if published := count(t, db, "state = 3"); published+int(cancelled.Load()) != 2*workers*rounds {
					t.Errorf("%d published and %d cancelled, want %d together", published, cancelled.Load(), 2*workers*rounds)
				}
			})
		})
	}
}
