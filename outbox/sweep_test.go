package outbox_test

import (
	"database/sql"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
)

// The relay that deletes rows has published none of them. SQLite keeps the newest row.
func TestIdleRelayDeletesTheRowsOfOtherRelays(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		opts := []outbox.Option{outbox.WithRetention(time.Millisecond), outbox.WithLeaseTTL(time.Second), outbox.WithActiveRelays(2)}
		idle, busy := newBox(t, db, f, opts...), newBox(t, db, f, opts...)
		for _, box := range []*outbox.Outbox{idle, busy} {
			start(t, t.Context(), box)
		}
		var other int // a range that does not belong to the owner of the first one
		await.That(t, "the relays share the keys", func() bool {
			idle.Committed()
			busy.Committed()
			var owners, leased int
			check(t, db.QueryRow(`SELECT count(DISTINCT owner), count(*),
  coalesce(min(CASE WHEN owner <> (SELECT owner FROM seambus_outbox_leases WHERE range_id = 0) THEN range_id END), 0)
FROM seambus_outbox_leases WHERE owner <> ''`).Scan(&owners, &leased, &other))
			return owners == 2 && leased == 16
		})
		for i := range 3 {
			execute(t, db, fmt.Sprintf(`INSERT INTO seambus_outbox (event_id, source, topic, type, partition_key, payload, shard)
VALUES ('%d', 's', 'notes', 'note.taken', 'a', '{}', %d)`, i, other*64))
		}
		f.await(t, 3)
		await.That(t, "the rows are deleted", func() bool { return count(t, db, "1 = 1") <= 1 })
	})
}

func TestIdleRelayDeletesDiscardedRows(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, f := openDB(t), newFake()
		refusing(f, "a", "b")
		box := newBox(t, db, f, outbox.WithRetention(time.Hour))
		record(t, box, note{Key: "a", ID: "a"}, note{Key: "b", ID: "b"})
		start(t, t.Context(), box)
		await.Virtual(90 * time.Minute)
		_, err := newOperator(t, db).Discard(t.Context(), order(outbox.Filter{ID: "a"}))
		check(t, err)
		for _, want := range []int{1, 0} {
			await.Virtual(31 * time.Minute)
			if n := count(t, db, "state = 4"); n != want {
				t.Errorf("%d discarded rows, want %d", n, want)
			}
		}
	})
}

func TestRetentionLeavesOutboxesWithAnotherPrefixAlone(t *testing.T) {
	t.Parallel()
	eachDialect(t, func(t *testing.T, db *sql.DB) {
		f := newFake()
		billing := newBox(t, db, f)
		record(t, billing, keyed("a", 3)...)
		start(t, t.Context(), billing)
		await.That(t, "billing has published", func() bool { return count(t, db, "state = 3") == 3 })
		mail := newBox(t, db, f, outbox.WithTablePrefix("mail_"), outbox.WithMigrate(), outbox.WithRetention(time.Millisecond))
		record(t, mail, keyed("a", 3)...)
		start(t, t.Context(), mail)
		await.That(t, "mail has deleted its rows", func() bool {
			var n int
			check(t, db.QueryRow("SELECT count(*) FROM mail_outbox").Scan(&n))
			return n <= 1
		})
		if n := count(t, db, "state = 3"); n != 3 {
			t.Errorf("billing has %d rows, want 3", n)
		}
	})
}

func TestRelaysOfOneOutboxUseTheLongestRetention(t *testing.T) {
	testlevel.Long(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, f, log := openDB(t), newFake(), new(journal)
		db.SetMaxOpenConns(1)
		start(t, t.Context(), newBox(t, db, f, outbox.WithRetention(0), outbox.WithPoll(time.Second), logged(log)))
		await.Virtual(time.Second)
		billing := newBox(t, db, f, outbox.WithPoll(time.Second))
		stop := start(t, t.Context(), billing)
		await.Virtual(10 * time.Second)
		for i := range 20 {
			record(t, billing, note{Key: fmt.Sprint(i)})
		}
		await.Virtual(10 * time.Second)
		if n, warned := count(t, db, "state = 3"), log.has("longer retention"); n != 20 || !warned {
			t.Errorf("%d rows are kept, warned: %v; want 20 and a warning", n, warned)
		}
		check(t, stop())
		await.Virtual(9 * time.Minute)
		if n := count(t, db, "state = 3"); n != 20 {
			t.Errorf("%d rows are kept while the other relay may be restarting, want 20", n)
		}
		await.Virtual(2 * time.Minute)
		if n := count(t, db, "state = 3"); n != 1 {
			t.Errorf("%d rows are kept after the other relay has stopped, want only the newest", n)
		}
	})
}
