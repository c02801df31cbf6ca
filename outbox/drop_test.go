package outbox_test

import (
	"context"
	"database/sql"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

func TestDroppedConnectionsInMidBatchLoseNothing(t *testing.T) {
	t.Parallel()
	dialecttest.EachServer(t, func(t *testing.T, d dialecttest.Database) {
		db := d.Migrated(t, dialect.SetOutbox)
		f := newFake()
		const keys, n, drops = 20, 50, 5
		var next atomic.Int32
		inMidBatch := make(chan chan struct{}) // a call of the relay sends a channel, and waits until it is closed
		f.onCall = func(context.Context, string, []*message.Message) error {
			i := next.Load()
			if i == drops || len(f.all()) < int(i+1)*keys*n/(drops+1) || !next.CompareAndSwap(i, i+1) {
				return nil
			}
			over := make(chan struct{})
			select {
			case inMidBatch <- over:
				<-over
			case <-t.Context().Done():
			}
			return nil
		}
		box := newBox(t, db, f, outbox.WithBatch(20), outbox.WithInFlight(100), outbox.WithWorkers(4), outbox.WithLeaseTTL(time.Second))
		for k := range keys {
			record(t, box, keyed(fmt.Sprint("k", k), n)...)
		}
		admin := d.Open(t)
		admin.SetMaxOpenConns(1)
		start(t, t.Context(), box)
		dropped := 0
		for range drops {
			over := <-inMidBatch
			func() {
				defer close(over)
				dropped += drop(t, admin, d)
			}()
		}
		if dropped == 0 {
			t.Fatal("no connection was dropped")
		}
		f.await(t, keys*n)
		await.That(t, "all rows are marked", func() bool {
			var marked int
			err := admin.QueryRow("SELECT count(*) FROM seambus_outbox WHERE state = 3").Scan(&marked)
			return err == nil && marked == keys*n
		})
		ids := perKey(f.all())
		for k := range keys {
			key := fmt.Sprint("k", k)
			wantOrder(t, ids[key], key, n)
		}
	})
}

// drop ends every connection to the test's database except that of admin, as a failover does.
func drop(t *testing.T, admin *sql.DB, d dialecttest.Database) (n int) {
	t.Helper()
	if d.Name == dialect.Postgres {
		check(t, admin.QueryRow(`SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
			WHERE application_name = current_setting('application_name') AND pid <> pg_backend_pid()`).Scan(&n))
		return n
	}
	rows, err := admin.Query("SELECT id FROM information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()")
	check(t, err)
	var ids []int64
	for rows.Next() {
		var id int64
		check(t, rows.Scan(&id))
		ids = append(ids, id)
	}
	check(t, rows.Err())
	for _, id := range ids {
		if _, err := admin.Exec(fmt.Sprint("KILL ", id)); err == nil { // the connection may have ended already
			n++
		}
	}
	return n
}
