package pgxoutbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
)

// The relay polls only once an hour, so only a NOTIFY can wake it.
func TestRelayListensByDefault(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, err := outbox.New(b.db, broker, outbox.WithPoll(time.Hour), outbox.WithLeaseTTL(time.Hour))
	check(t, err)
	run(t, box)
	writer, err := outbox.New(b.db, broker)
	check(t, err)
	deliver := func(ids ...string) {
		b.listening(t, "count(*)")
		for _, id := range ids {
			check(t, writer.InTx(t.Context(), func(tx *sql.Tx) error { return writer.Record(t.Context(), tx, orders, placed{id}) }))
			await.That(t, id+" arrives", func() bool {
				writer.Committed() // a NOTIFY has only a second
				return len(b.seen) > 0
			})
			b.await(t, id)
		}
	}
	deliver("a", "b", "c")
	b.listening(t, "count(pg_terminate_backend(pid))")
	deliver("d", "e", "f")
}

func TestRelayThatCannotListenPollsWithoutAWarning(t *testing.T) {
	t.Parallel()
	const polls = "relay gets no notifications, polling"
	for name, open := range map[string]func(*testing.T) (db *sql.DB, logged string){
		"small pool": func(t *testing.T) (*sql.DB, string) {
			db := dialecttest.Postgres(t).Migrated(t, dialect.SetOutbox)
			db.SetMaxOpenConns(2)
			return db, ""
		},
		"other driver": func(t *testing.T) (*sql.DB, string) {
			d := dialecttest.Postgres(t)
			d.Migrated(t, dialect.SetOutbox)
			return d.Hooked(t, dialecttest.Hooks{Before: func(context.Context, string, []driver.NamedValue) error { return nil }}), polls
		},
		"PgBouncer": func(t *testing.T) (*sql.DB, string) {
			direct, pooled := dialecttest.PgBouncer(t)
			direct.Migrated(t, dialect.SetOutbox)
			return pooled.Open(t), polls
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db, logged := open(t)
			_, broker := setUp(t)
			var log await.Buffer
			box, err := outbox.New(db, broker, outbox.WithLeaseTTL(time.Hour), outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
			check(t, err)
			run(t, box)
			await.That(t, "the relay polls", func() bool { return strings.Contains(log.String(), logged) })
			_, err = db.ExecContext(t.Context(), `INSERT INTO seambus_outbox (event_id, topic, type, payload) VALUES ('x', 'orders', 'order.placed', '{}')`)
			check(t, err)
			await.That(t, "the row is published", func() bool { return box.Stats().Published == 1 })
			if kept := dbpool.ConnectionsOf(db).Kept(); kept != 0 || strings.Contains(log.String(), "WARN") || strings.Count(log.String(), polls) > 1 {
				t.Errorf("%d connections are kept, and the log is:\n%s", kept, log.String())
			}
		})
	}
}

// A program may defer the pool's Close after the cancellation of its context, so that Close runs first.
func TestPoolOfPgxClosesWhileTheRelayListens(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	db := stdlib.OpenDBFromPool(b.pool)
	t.Cleanup(func() { check(t, db.Close()) })
	box, err := outbox.New(db, broker)
	check(t, err)
	run(t, box)
	b.listening(t, "count(*)")
	closed := make(chan struct{})
	go func() {
		b.pool.Close()
		close(closed)
	}()
	await.Receive(t, "the pool is closed", closed)
}
