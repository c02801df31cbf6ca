package pgxoutbox_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.uber.org/goleak"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/memory"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type placed struct {
	ID string `json:"id"`
}

func (placed) EventType() string      { return "order.placed" }
func (p placed) PartitionKey() string { return p.ID }
func (p placed) EventID() string      { return p.ID }

var orders = event.NewTopic("orders", placed{})

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

type bench struct {
	db   *sql.DB
	pool *pgxpool.Pool
	seen chan string
}

func setUp(t *testing.T) (*bench, transport.Transport) {
	t.Helper()
	d := dialecttest.Postgres(t)
	b := &bench{db: d.Migrated(t, dialect.SetOutbox), seen: make(chan string, 1000)}
	var err error
	b.pool, err = pgxpool.New(t.Context(), d.DSN)
	check(t, err)
	t.Cleanup(b.pool.Close)
	broker := memory.New()
	sub, err := broker.Subscriber(transport.SubscriberConfig{Group: "g"})
	check(t, err)
	msgs, err := sub.Subscribe(context.WithoutCancel(t.Context()), "orders")
	check(t, err)
	var wg sync.WaitGroup
	wg.Go(func() {
		for msg := range msgs {
			msg.Ack()
			b.seen <- msg.UUID
		}
	})
	t.Cleanup(func() {
		check(t, sub.Close())
		wg.Wait()
		_ = broker.Close()
	})
	return b, broker
}

func run(t *testing.T, box *outbox.Outbox) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- box.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		check(t, <-done)
	})
}

func (b *bench) await(t *testing.T, want ...string) {
	t.Helper()
	for _, id := range want {
		if got := await.Receive(t, id+" is delivered", b.seen); got != id {
			t.Fatalf("delivered %s, want %s", got, id)
		}
	}
}

// listening waits until a connection of this test that listens fulfils an SQL condition.
func (b *bench) listening(t *testing.T, what string) {
	t.Helper()
	await.That(t, "the relay listens: "+what, func() bool {
		var n int
		check(t, b.db.QueryRow("SELECT "+what+` FROM pg_stat_activity WHERE query LIKE 'LISTEN "seambus_outbox%'
			AND application_name = current_setting('application_name')`).Scan(&n))
		return n > 0
	})
}

func TestRecordInAPgxTransaction(t *testing.T) {
	t.Parallel()
	testlevel.Central(t)
	b, broker := setUp(t)
	box, err := outbox.New(b.db, broker)
	check(t, err)
	run(t, box)
	ctx := t.Context()
	no := errors.New("no")
	err = pgxoutbox.InTx(ctx, box, b.pool, func(tx pgx.Tx) error {
		check(t, box.Record(ctx, pgxoutbox.Tx(tx), orders, placed{"a"}, placed{"b"}))
		return no
	})
	if !errors.Is(err, no) {
		t.Fatalf("got %v, want the error of the function", err)
	}
	check(t, pgxoutbox.InTx(ctx, box, b.pool, func(tx pgx.Tx) error {
		return box.Record(ctx, pgxoutbox.Tx(tx), orders, placed{"a"})
	}))
	b.await(t, "a")
	tx, err := b.pool.Begin(ctx) // without box.Committed
	check(t, err)
	check(t, box.Record(ctx, pgxoutbox.Tx(tx), orders, placed{"a"}, placed{"b"}, placed{"c"}))
	check(t, tx.Commit(ctx))
	first, second := <-b.seen, <-b.seen
	if first+second != "bc" && first+second != "cb" {
		t.Errorf("delivered %s and %s, want b and c", first, second)
	}
	if got := box.Stats().Recorded; got != 5 {
		t.Errorf("recorded %d, want 5: two rolled back, a, b, c", got)
	}
}

// The relay polls only once an hour, so only a NOTIFY can wake it.
func TestNotifyWakesAnotherProcess(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	listener, err := outbox.New(b.db, broker, outbox.WithPoll(time.Hour), outbox.WithLeaseTTL(time.Hour), pgxoutbox.Listen(b.db))
	check(t, err)
	run(t, listener)
	writer, err := outbox.New(b.db, broker)
	check(t, err)
	b.listening(t, "count(*)")
	for i := range 20 {
		id := fmt.Sprint("e", i)
		check(t, pgxoutbox.InTx(t.Context(), writer, b.pool, func(tx pgx.Tx) error {
			return writer.Record(t.Context(), pgxoutbox.Tx(tx), orders, placed{id})
		}))
		b.await(t, id)
	}
}

func TestListenAgainAfterTheConnectionIsLost(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	var log await.Buffer
	box, err := outbox.New(b.db, broker, outbox.WithPoll(time.Hour), outbox.WithLeaseTTL(time.Hour), pgxoutbox.Listen(b.db),
		outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	check(t, err)
	run(t, box)
	b.listening(t, "count(pg_terminate_backend(pid))")
	writer, err := outbox.New(b.db, broker)
	check(t, err)
	check(t, pgxoutbox.InTx(t.Context(), writer, b.pool, func(tx pgx.Tx) error {
		return writer.Record(t.Context(), pgxoutbox.Tx(tx), orders, placed{"after"})
	}))
	b.await(t, "after")
	await.That(t, "the log names the lost connection", func() bool { return strings.Contains(log.String(), "notifications unavailable") })
}

func TestListenNeedsPgx(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	other := dialecttest.SQLite(t).Open(t)
	var log await.Buffer
	box, err := outbox.New(b.db, broker, pgxoutbox.Listen(other),
		outbox.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	check(t, err)
	run(t, box)
	await.That(t, "the log says so", func() bool { return strings.Contains(log.String(), "not opened with pgx") })
}

func TestListenNeedsAConnectionOfItsOwn(t *testing.T) {
	t.Parallel()
	db := dialecttest.Postgres(t).Migrated(t, dialect.SetOutbox)
	db.SetMaxOpenConns(1)
	_, err := outbox.New(db, memory.New(), pgxoutbox.Listen(db))
	if err == nil || !strings.Contains(err.Error(), "db.SetMaxOpenConns") {
		t.Errorf("a pool of one connection: %v", err)
	}
	db.SetMaxOpenConns(2)
	if _, err := outbox.New(db, memory.New(), pgxoutbox.Listen(db)); err != nil {
		t.Error(err)
	}
}

func TestScheduledEventsInAPgxTransaction(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, err := outbox.New(b.db, broker)
	check(t, err)
	ctx, later := t.Context(), time.Now().Add(time.Hour)
	check(t, pgxoutbox.InTx(ctx, box, b.pool, func(native pgx.Tx) error {
		tx := pgxoutbox.Tx(native)
		check(t, box.RecordAt(ctx, tx, orders, later, placed{"a"}, placed{"b"}))
		check(t, box.RecordAt(ctx, tx, orders, time.Now(), placed{"a"}, placed{"used"}))
		if err := box.RecordAt(ctx, tx, orders, later, placed{"used"}); !errors.Is(err, outbox.ErrIDUsed) {
			t.Errorf("got %v, want ErrIDUsed", err)
		}
		byKey, err := box.CancelKey(ctx, tx, orders, "a")
		check(t, err)
		byID, err := box.Cancel(ctx, tx, orders, "b", "used")
		if byKey != 1 || byID != 1 {
			t.Errorf("cancelled %d by key and %d by id, want 1 and 1", byKey, byID)
		}
		return errors.Join(err, box.RecordAt(ctx, tx, orders, later, placed{"a"})) // the past time has not used this id
	}))
}

// requested has the id of a request, and a key that the server makes.
type requested struct{ Request, Order, Dish string }

func (requested) EventType() string      { return "order.requested" }
func (r requested) PartitionKey() string { return r.Order }
func (r requested) EventID() string      { return r.Request }

// oneKey encrypts with a key of zeros.
type oneKey struct{}

func (oneKey) Current(context.Context) (string, error)     { return "k", nil }
func (oneKey) Key(context.Context, string) ([]byte, error) { return make([]byte, 32), nil }

func TestEachWayToRecordSkipsACopyAndRefusesAnotherEvent(t *testing.T) {
	t.Parallel()
	b, broker := setUp(t)
	box, err := outbox.New(b.db, broker)
	check(t, err)
	ctx, plain := t.Context(), event.NewTopic("requests", requested{})
	for way, record := range map[string]func(*event.Topic, event.Event) error{
		"Tx": func(topic *event.Topic, e event.Event) error {
			return pgx.BeginFunc(ctx, b.pool, func(tx pgx.Tx) error { return box.Record(ctx, pgxoutbox.Tx(tx), topic, e) })
		},
		"Batch": func(topic *event.Topic, e event.Event) error {
			var q pgx.Batch
			check(t, box.Record(ctx, pgxoutbox.Batch(&q), topic, e))
			return pgxoutbox.Send(ctx, box, b.pool, &q)
		},
	} {
		for id, topic := range map[string]*event.Topic{way + ", plain": plain, way + ", encrypted": plain.WithEncryption(oneKey{})} {
			check(t, record(topic, requested{id, "a", "soup"}))
			check(t, record(topic, requested{id, "a", "soup"}))
			for _, other := range []requested{{id, "b", "soup"}, {id, "a", "rice"}} {
				if err := record(topic, other); !errors.Is(err, outbox.ErrIDUsed) {
					t.Errorf("%+v: got %v, want ErrIDUsed", other, err)
				}
			}
		}
	}
}
