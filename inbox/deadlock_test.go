package inbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	"modernc.org/sqlite"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// errVictim is MySQL's error for a transaction that it ends because of a deadlock.
var errVictim = errors.New("Error 1213 (40001): Deadlock found when trying to get lock; try restarting transaction")

func TestTransactionThatADeadlockEndedRunsAgain(t *testing.T) {
	t.Parallel()
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		in, err := inbox.New(d.Migrated(t, dialect.SetInbox))
		if err != nil {
			t.Fatal(err)
		}
		calls := 0
		err = in.Transact(t.Context(), func(*sql.Tx) error {
			if calls++; calls < 3 {
				return errVictim
			}
			return nil
		})
		if err != nil || calls != 3 {
			t.Errorf("%d calls, %v; want the third to succeed", calls, err)
		}
		err = in.Transact(t.Context(), func(*sql.Tx) error { calls++; return errVictim })
		if !errors.Is(err, errVictim) || calls > 50 {
			t.Errorf("%d calls, %v; want an end and the error", calls, err)
		}
	})
}

// A batch of live events and a backfill lock the rows of their keys in the same order. The test locks
// the first key, and checks that a transaction that waits for it has not locked the last one.
func TestBackfillAndBatchesLockKeysInTheSameOrder(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetInbox)
		in, err := inbox.New(db)
		if err != nil {
			t.Fatal(err)
		}
		b, o := &bundle{db: db, in: in}, new(order)
		b.replaying(t, o.handle)
		live := func(events ...event.Envelope) error {
			var batch []*message.Message
			for _, e := range events {
				batch = append(batch, deliver(e))
			}
			return in.Batch(t.Context(), group, batch, func(context.Context, []*message.Message) error {
				return errors.New("live events are handled before the history")
			})
		}
		_, err = in.Backfill(t.Context(), inbox.Backfill{
			Group: group, Topic: "orders", History: func(ctx context.Context, _ string, add func(*message.Message, string) error) error {
				if err := live(keyed("z2", "z"), keyed("a2", "a")); err != nil {
					return err
				}
				waitsForFirstKey(t, db, func() error { return live(keyed("z3", "z"), keyed("a3", "a")) })
				waitsForFirstKey(t, db, func() error {
					for n := range 50 { // together one transaction
						for _, e := range []event.Envelope{keyed(fmt.Sprint("z1-", n), "z"), keyed(fmt.Sprint("a1-", n), "a")} {
							if err := add(e.Message(), e.ID); err != nil {
								return err
							}
						}
					}
					return ctx.Err()
				})
				return nil
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		b.await(t, 0, `SELECT count(*) FROM seambus_held`)
		if n := len(o.got["a"]); n != 52 || len(o.got["z"]) != n {
			t.Errorf("handled %d and %d events of the keys, want 52 of each", n, len(o.got["z"]))
		}
	})
}

// waitsForFirstKey runs fn while another transaction has locked key a. It checks that key z is free
// while fn waits.
func waitsForFirstKey(t *testing.T, db *sql.DB, fn func() error) {
	t.Helper()
	// InnoDB refreshes its list of waiting transactions only if it is not read for a while. A statement
	// that runs for long waits too.
	waiting := `SELECT count(*) FROM information_schema.processlist
WHERE db = database() AND id <> connection_id() AND info LIKE '%seambus_held%' AND time >= 1`
	if d, err := dialect.For(db); err != nil {
		t.Fatal(err)
	} else if d.Name() == dialect.Postgres {
		waiting = `SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name = current_setting('application_name')
AND query LIKE '%seambus_held%'`
	}
	tx, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback() }()
	lock := func(key string) error {
		var touched int64
		return tx.QueryRowContext(t.Context(), `SELECT touched FROM seambus_held WHERE partition_key = '`+key+`' AND grp = '`+group+
			`' AND topic = 'orders' FOR UPDATE NOWAIT`).Scan(&touched)
	}
	if err := lock("a"); err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- fn() }()
	await.That(t, "the transaction waits for key a", func() bool {
		var n int
		if err := db.QueryRowContext(t.Context(), waiting).Scan(&n); err != nil {
			t.Error(err)
		}
		return n > 0
	})
	if err := lock("z"); err != nil {
		t.Errorf("a transaction that waits for key a has locked key z: %v", err)
	}
	if err := tx.Rollback(); err != nil {
		t.Error(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// The database ends a transaction because of a deadlock while a batch claims an event without a key.
// The claims run again, and the event is handled.
func TestEventIsHandledAfterADeadlockOfItsClaim(t *testing.T) {
	t.Parallel()
	var claims atomic.Int64
	own := new(sqlite.Driver) // a driver must not get a function while other tests connect with it
	own.MustRegisterScalarFunction("claims", 0, func(*sqlite.FunctionContext, []driver.Value) (driver.Value, error) { return claims.Add(1), nil })
	d := dialecttest.SQLite(t)
	d.Driver = fmt.Sprintf("claims_%d", rand.Uint64())
	sql.Register(d.Driver, own)
	db := d.Migrated(t, dialect.SetInbox)
	_, err := db.Exec(`CREATE TRIGGER deadlock BEFORE INSERT ON seambus_inbox WHEN claims() = 2 BEGIN SELECT RAISE(FAIL, '` + errVictim.Error() + `'); END`)
	if err != nil {
		t.Fatal(err)
	}
	in, err := inbox.New(db)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	err = in.Batch(t.Context(), group, []*message.Message{deliver(event.Envelope{ID: "a"}), deliver(event.Envelope{ID: "b"})},
		func(_ context.Context, msgs []*message.Message) error {
			for _, msg := range msgs {
				got = append(got, msg.UUID)
			}
			return nil
		})
	if err != nil || !slices.Equal(got, []string{"a", "b"}) || claims.Load() != 4 {
		t.Errorf("handled %v after %d claims, %v, want both events", got, claims.Load(), err)
	}
}
