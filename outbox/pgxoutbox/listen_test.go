package pgxoutbox_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dbpool"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/db/hint"
	"github.com/seambus/seambus/internal/store/outboxstore"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/partition"
	"github.com/seambus/seambus/transport"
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
			b.await(t, id)
		}
	}
	deliver("a", "b", "c")
	b.listening(t, "count(pg_terminate_backend(pid))")
	deliver("d", "e", "f")
}

// listenedOutbox returns a new outbox, and the hints that it sends.
func listenedOutbox(t *testing.T, db *sql.DB, broker transport.Transport) (*outbox.Outbox, <-chan hint.Hint) {
	t.Helper()
	ctx, prefix := t.Context(), fmt.Sprintf("t%x_", rand.Uint32()) // a channel of its own
	box, err := outbox.New(db, broker, outbox.WithTablePrefix(prefix), outbox.WithMigrate())
	check(t, err)
	hints := make(chan hint.Hint, 100)
	var listener sync.WaitGroup
	t.Cleanup(listener.Wait)
	listener.Go(func() {
		hint.Open(ctx, db, prefix+"outbox", dbpool.Patience, slog.Default).Listen(ctx, hint.Source{}, func(h hint.Hint) { hints <- h })
	})
	await.Receive(t, "the test listens", hints)
	return box, hints
}

func TestHintNamesTheRangeOfEachEventOfACall(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, hints := listenedOutbox(t, b.db, broker)
	check(t, box.InTx(t.Context(), func(tx *sql.Tx) error {
		return box.Record(t.Context(), tx, orders, placed{"a"}, placed{"b"}, placed{"c"})
	}))
	got := await.Receive(t, "a hint arrives", hints).Parts // after a slow commit it may name all ranges
	for _, e := range []placed{{"a"}, {"b"}, {"c"}} {
		if want := hint.Part(outboxstore.RangeOf(partition.Shard(e.PartitionKey()))); got&want == 0 {
			t.Errorf("the hint names the ranges %b, without %b of the key %s", got, want, e.PartitionKey())
		}
	}
}

func TestEachWayToCommitNamesOnlyTheRangeOfItsEvent(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, hints := listenedOutbox(t, b.db, broker)
	ctx := t.Context()
	inOwnTx := func(ctx context.Context, e placed) error {
		return pgx.BeginFunc(ctx, b.pool, func(tx pgx.Tx) error { return box.Record(ctx, pgxoutbox.Tx(tx), orders, e) })
	}
	for way, commit := range map[string]func(placed) error{
		"InTx": func(e placed) error {
			return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, orders, e) })
		},
		"pgxoutbox.InTx": func(e placed) error {
			return pgxoutbox.InTx(ctx, box, b.pool, func(tx pgx.Tx) error { return box.Record(ctx, pgxoutbox.Tx(tx), orders, e) })
		},
		"Send": func(e placed) error {
			var batch pgx.Batch
			return errors.Join(box.Record(ctx, pgxoutbox.Batch(&batch), orders, e), pgxoutbox.Send(ctx, box, b.pool, &batch))
		},
		"Committed": func(e placed) error {
			defer box.Committed()
			return inOwnTx(ctx, e)
		},
		"handler": func(e placed) error {
			var handler consume.Transaction
			defer handler.Committed()
			return inOwnTx(consume.WithTransaction(ctx, &handler), e)
		},
	} {
		// Another transaction is open meanwhile, and rolls back. A slow commit may wake all relays, so it gets more tries.
		await.That(t, way+" names only its range", func() bool {
			e := placed{fmt.Sprint(rand.Uint64())}
			_ = pgxoutbox.InTx(ctx, box, b.pool, func(other pgx.Tx) error {
				for n := range 50 {
					check(t, box.Record(ctx, pgxoutbox.Tx(other), orders, placed{fmt.Sprint("other", n)}))
				}
				check(t, commit(e))
				return errors.New("rolled back")
			})
			return await.Receive(t, "a hint arrives", hints).Parts == hint.Part(outboxstore.RangeOf(partition.Shard(e.PartitionKey())))
		})
	}
}

func TestRelayThatCannotListenPollsWithoutAWarning(t *testing.T) {
	t.Parallel()
	const polls = "notifications unavailable, polling"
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
			if kept := dbpool.Of(db).Connections().Kept(); kept != 0 || strings.Contains(log.String(), "WARN") || strings.Count(log.String(), polls) > 1 {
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
