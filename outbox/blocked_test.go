package outbox_test

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dbschema"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
)

func TestALongTransactionElsewhereDelaysOnlyItsOwnRows(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		f := newFake()
		box := newBox(t, db, f)
		_, err := db.Exec("CREATE TABLE elsewhere (x INTEGER)")
		check(t, err)
		long := begin(t, d.Open(t)) // writes to another table, reads the outbox, records an event, and stays open
		_, err = long.Exec("INSERT INTO elsewhere VALUES (1)")
		check(t, err)
		var n int
		check(t, long.QueryRow("SELECT count(*) FROM seambus_outbox").Scan(&n))
		check(t, box.Record(t.Context(), long, notes, note{Key: "long", ID: "long"}))
		start(t, t.Context(), box)
		for i := range 10 {
			record(t, box, keyed(fmt.Sprint("k", i), 10)...)
		}
		f.await(t, 100)
		await.That(t, "all others are marked", func() bool { return count(t, db, "state = 3") == 100 })
		check(t, long.Commit())
		f.await(t, 101)
		if last := f.ids()[100]; last != "long" || len(f.all()) != 101 {
			t.Errorf("the last of %d is %s, want the long transaction's after 100", len(f.all()), last)
		}
	})
}

func TestTwoOutboxesOnOneServer(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Open(t)
		of, err := dialect.For(db)
		check(t, err)
		fakes, boxes := make(map[string]*fake), make(map[string]*outbox.Outbox)
		for _, prefix := range []string{"shop_", "mail_"} {
			check(t, dbschema.Of(of).MigrateAs(t.Context(), db, dialect.SetOutbox, prefix))
			fakes[prefix] = newFake()
			boxes[prefix] = newBox(t, db, fakes[prefix], outbox.WithTablePrefix(prefix))
			start(t, t.Context(), boxes[prefix])
		}
		check(t, boxes["shop_"].InTx(t.Context(), func(tx *sql.Tx) error {
			return errors.Join(boxes["shop_"].Record(t.Context(), tx, notes, keyed("a", 1)...),
				boxes["mail_"].Record(t.Context(), tx, notes, keyed("b", 1)...))
		}))
		fakes["shop_"].await(t, 1)
		fakes["mail_"].await(t, 1)
		if a, b := fakes["shop_"].ids(), fakes["mail_"].ids(); a[0] != "a-1" || b[0] != "b-1" || len(a)+len(b) != 2 {
			t.Errorf("got %v and %v", a, b)
		}
	})
}

// sameShard returns n keys whose rows are leased together with those of key.
func sameShard(key string, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		if k := fmt.Sprint("n", i); partition.Shard(k) == partition.Shard(key) {
			keys = append(keys, k)
		}
	}
	return keys
}

// The work for a failing key must not grow with its queue: the queue leaves the pending rows, and an
// attempt reads only its first page.
func TestLongQueueOfAFailingKeyDoesNotSlowOthers(t *testing.T) {
	t.Parallel()
	const queue, page, rounds = 1000, 200, 5
	dialecttest.Each(t, func(t *testing.T, d dialecttest.Database) {
		var attempts atomic.Int64
		var places sync.Map // in the queue, of the rows that were read
		plain, f := d.Migrated(t, dialect.SetOutbox), newFake()
		f.onOne = func(msg *message.Message) error {
			if transport.Key(msg) != "bad" {
				return nil
			}
			attempts.Add(1)
			return errors.New("not now")
		}
		db := d.Hooked(t, dialecttest.Hooks{Row: func(row []driver.Value) {
			for _, value := range row {
				var place int
				if _, err := fmt.Sscanf(fmt.Sprintf("%s", value), "bad-%d", &place); err == nil {
					places.Store(place, true)
				}
			}
		}})
		box := newBox(t, db, f, outbox.WithBackoff(50*time.Millisecond, 200*time.Millisecond), outbox.WithLeaseTTL(longLease))
		record(t, box, keyed("bad", queue)...)
		stop := start(t, t.Context(), box)
		await.That(t, "no row of the key is pending", func() bool { return count(t, plain, "state = 0") == 0 })

		attemptsBefore := attempts.Load()
		places.Clear()
		neighbours := sameShard("bad", 10)
		for round := range rounds {
			for _, key := range neighbours {
				record(t, box, note{Key: key, N: round})
			}
			f.await(t, (round+1)*len(neighbours))
			await.That(t, "the key is tried again", func() bool { return attempts.Load() > attemptsBefore+int64(round) })
		}
		check(t, stop())
		read := 0
		for range places.Range {
			read++
		}
		if read == 0 || read > page {
			t.Errorf("the attempts of the failing key have read %d different rows, want 1 to %d", read, page)
		}
		if n := count(t, plain, "state = 1"); n != queue {
			t.Errorf("%d rows are held, want %d", n, queue)
		}
	})
}
