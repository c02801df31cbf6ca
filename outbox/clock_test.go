package outbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/crash"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport"
)

// In a synctest bubble the process's clock shows the year 2000. With a database server, no time in
// the tables may come from this clock.
func TestOnAServerTheProcessesClockDoesNotCount(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		watch := d.Migrated(t, dialect.SetOutbox)
		synctest.Test(t, func(t *testing.T) {
			if time.Now().Year() != 2000 {
				t.Fatal("the bubble's clock is not far off, so nothing is shown")
			}
			db, err := dialecttest.Open(d.Driver, d.DSN)
			check(t, err)
			defer db.Close()
			f := newFake()
			var tries atomic.Int32
			f.onOne = func(msg *message.Message) error {
				if (msg.UUID == "a-1" || msg.UUID == "alone") && tries.Add(1) <= 4 {
					return errors.New("not now")
				}
				return nil
			}
			box := newBox(t, db, f, outbox.WithBackoff(50*time.Millisecond, 100*time.Millisecond), outbox.WithLeaseTTL(time.Second))
			stop := start(t, t.Context(), box)
			record(t, box, append(keyed("a", 5), note{ID: "alone"}, note{Key: "b", ID: "b-1"})...)
			for i := 0; count(t, db, "state = 3") < 7; i++ { // sleeping takes no real time, but the query does, so the server's clock advances
				await.Virtual(10 * time.Millisecond)
				if i == 20_000 {
					var id string
					check(t, db.QueryRow("SELECT min(event_id) FROM seambus_outbox WHERE state <> 3").Scan(&id))
					t.Fatalf("%d rows are marked, want 7: %s is not", count(t, db, "state = 3"), id)
				}
			}
			wantOrder(t, perKey(f.all())["a"], "a", 5)
			if age, err := box.Age(t.Context()); err != nil || age != 0 {
				t.Errorf("age %v, %v", age, err)
			}
			check(t, stop())
		})
		await.That(t, "all are marked, at the server's time", func() bool {
			return count(t, watch, "state = 3 AND created_at > '2026-01-01' AND published_at > '2026-01-01' AND last_attempt_at > '2026-01-01'") == 7
		})
		if n := count(t, watch, "available_at < '2026-01-01'"); n != 0 {
			t.Errorf("%d rows were put off by the process's clock", n)
		}
	})
}

// shift adds a duration to all times in the file. This has the same effect as setting the clock
// back.
func shift(t *testing.T, db *sql.DB, by time.Duration) {
	t.Helper()
	us := by.Microseconds()
	for _, text := range []string{
		"UPDATE seambus_outbox SET created_at = created_at + %[1]d, last_attempt_at = last_attempt_at + %[1]d, published_at = published_at + %[1]d",
		"UPDATE seambus_outbox SET available_at = available_at + %d WHERE available_at > 0",
		"UPDATE seambus_outbox_leases SET expires_at = expires_at + %d WHERE expires_at > 0",
		"UPDATE seambus_outbox_relays SET expires_at = expires_at + %d",
	} {
		_, err := db.Exec(fmt.Sprintf(text, us))
		check(t, err)
	}
}

// A relay crashes while it has leases. A key, and a row without a key, wait for their next attempt.
// Then the clock is set.
func TestSQLiteRelayRecoversWhenTheClockIsSet(t *testing.T) {
	t.Parallel()
	for _, by := range []time.Duration{3 * time.Hour, -3 * time.Hour, 30 * time.Second} {
		t.Run(fmt.Sprint(-by), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) { clockIsSet(t, by) })
		})
	}
}

func clockIsSet(t *testing.T, by time.Duration) {
	t.Helper()
	const ttl, longest = 10 * time.Second, time.Minute
	db, f := openDB(t), newFake()
	var healed atomic.Bool
	f.onOne = func(msg *message.Message) error {
		if !healed.Load() && (transport.Key(msg) == "a" || msg.UUID == "alone") {
			return errors.New("not now")
		}
		return nil
	}
	options := []outbox.Option{outbox.WithLeaseTTL(ttl), outbox.WithBackoff(time.Second, longest)}
	first := newBox(t, db, f, options...)
	record(t, first, append(keyed("a", 3), note{ID: "alone"})...)
	stop := start(t, t.Context(), first)
	await.Virtual(10 * time.Minute)
	check(t, stop())
	if n := count(t, db, "state = 1"); n != 4 {
		t.Fatalf("%d rows wait, want 4", n)
	}
	record(t, first, keyed("b", 3)...)
	dead := errors.New("killed")
	err := newBox(t, db, f, options...).Run(crash.With(t.Context(), crashAt(crash.Claimed, dead)))
	if !errors.Is(err, dead) {
		t.Fatalf("Run returned %v, want the crash", err)
	}
	shift(t, db, by)
	healed.Store(true)
	start(t, t.Context(), newBox(t, db, f, options...))
	await.Virtual(2*ttl + 2*longest + time.Minute) // the limit that docs/reference/databases.md states, not three hours
	if n := count(t, db, "state = 3"); n != 7 {
		t.Errorf("%d rows are marked, want 7", n)
	}
	wantOrder(t, perKey(f.all())["a"], "a", 3)
	wantOrder(t, perKey(f.all())["b"], "b", 3)
}

// If the clock is set while a relay runs, it continues, and no other relay takes its leases.
func TestSQLiteRelaysGoOnWhenTheClockIsSet(t *testing.T) {
	t.Parallel()
	for _, by := range []time.Duration{3 * time.Hour, -3 * time.Hour} {
		t.Run(fmt.Sprint(-by), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				db, f := openDB(t), newFake()
				boxes := []*outbox.Outbox{newBox(t, db, f), newBox(t, db, f)}
				for _, box := range boxes {
					start(t, t.Context(), box)
				}
				record(t, boxes[0], keyed("a", 3)...)
				await.Virtual(time.Minute)
				shift(t, db, by)
				record(t, boxes[0], note{Key: "a", N: 4, ID: "a-4"}, note{Key: "a", N: 5, ID: "a-5"})
				await.Virtual(time.Minute)
				wantOrder(t, perKey(f.all())["a"], "a", 5)
				if n := count(t, db, "state = 3"); n != 5 {
					t.Errorf("%d rows are marked, want 5", n)
				}
			})
		})
	}
}

func TestForeignRowMayWaitLongerThanABackoff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, f := openDB(t), newFake()
		box := newBox(t, db, f)
		stop := start(t, t.Context(), box)
		for i, key := range []string{"k", ""} {
			_, err := db.Exec(`INSERT INTO seambus_outbox (event_id, topic, type, partition_key, payload, available_at) VALUES (?, 'orders', 'order.placed', ?, '{}', ?)`,
				fmt.Sprint("php-", i), key, time.Now().Add(5*time.Hour).UnixMicro())
			check(t, err)
		}
		box.Committed()
		await.Virtual(time.Hour)
		check(t, stop()) // the next relay reads the failed rows from the table
		start(t, t.Context(), newBox(t, db, f))
		await.Virtual(3 * time.Hour)
		if n := len(f.all()); n != 0 {
			t.Errorf("%d rows were sent an hour early", n)
		}
		await.Virtual(2 * time.Hour)
		if n := len(f.all()); n != 2 {
			t.Errorf("%d rows were sent, want 2", n)
		}
	})
}

// crashAt returns a function that crashes the process at a point.
func crashAt(p crash.Point, dead error) func(context.Context, crash.Point) error {
	return func(_ context.Context, at crash.Point) error {
		if at == p {
			return dead
		}
		return nil
	}
}
