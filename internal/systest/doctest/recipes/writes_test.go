package recipes_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/internal/systest/doctest/recipes/queries"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// BusyShop hands its statements to Seambus.
type BusyShop struct {
	Pool   *pgxpool.Pool
	Outbox *outbox.Outbox
}

func (s BusyShop) Register(b *bus.Bus) {
	bus.Subscribe(b, Orders, "billing", pgxbus.Writes(s.bill))
}

// bill only queues its statements. They commit together with the event's id.
func (s BusyShop) bill(_ context.Context, e OrderPlaced, q *pgx.Batch) error {
	q.Queue(`INSERT INTO invoices VALUES ($1, $2)`, e.OrderID, e.Cents)
	return nil
}

// Place commits the order and its event in two round trips.
func (s BusyShop) Place(ctx context.Context, e OrderPlaced) error {
	var q pgx.Batch
	q.Queue(`INSERT INTO orders VALUES ($1, $2)`, e.OrderID, e.Cents)
	if err := s.Outbox.Record(ctx, pgxoutbox.Batch(&q), Orders, e); err != nil {
		return err
	}
	return pgxoutbox.Send(ctx, s.Outbox, s.Pool, &q)
}

func TestQueuedStatementsTakeEffectOnceAfterEveryCrash(t *testing.T) {
	testlevel.Nightly(t)
	t.Parallel()
	d := dialecttest.Postgres(t)
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		t.Helper()
		exec(t, k.DB(), `CREATE TABLE orders (id text, cents bigint); CREATE TABLE invoices (order_id text, cents bigint)`)
		s := BusyShop{Pool: k.Pool(), Outbox: k.Outbox()}
		s.Register(k.Bus())
		k.Start()
		k.Duplicate(1)
		k.Do(func(ctx context.Context) error {
			var placed bool // after a crash behind the commit, the kit repeats the request
			if err := k.Pool().QueryRow(ctx, `SELECT EXISTS (SELECT FROM orders)`).Scan(&placed); err != nil || placed {
				return err
			}
			return s.Place(ctx, OrderPlaced{OrderID: "7", Cents: 500})
		})
		k.Settle()
		awaitText(t, k.DB(), `SELECT count(*) || ' ' || (SELECT count(*) FROM orders) FROM invoices`, "1 1")
	}, bustest.WithDatabase(d.Driver, d.DSN), bustest.WithPatience(2*time.Minute))
}

// queued makes sqlc's generated code queue its statements instead of executing them.
type queued struct {
	queries.DBTX // nil, so a query that reads panics

	batch *pgx.Batch
}

func (q queued) Exec(_ context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	q.batch.Queue(sql, args...)
	return pgconn.CommandTag{}, nil
}

func billWithSQLC(ctx context.Context, e OrderPlaced, q *pgx.Batch) error {
	return queries.New(queued{batch: q}).AddInvoice(ctx, queries.AddInvoiceParams{OrderID: e.OrderID, Cents: e.Cents})
}

func kitOnPostgres(t *testing.T, tables string) *bustest.Kit {
	t.Helper()
	d := dialecttest.Postgres(t)
	k := bustest.New(t, bustest.WithDatabase(d.Driver, d.DSN), bustest.WithPatience(2*time.Minute))
	exec(t, k.DB(), tables)
	return k
}

func TestQueuedStatementOfSQLCTakesEffectOnce(t *testing.T) {
	t.Parallel()
	k := kitOnPostgres(t, doctest.Read(t, "queries/schema.sql"))
	bus.Subscribe(k.Bus(), Orders, "billing", pgxbus.Writes(billWithSQLC))
	k.Start()
	k.FailAttempt(1, nil)
	k.Duplicate(1)
	k.Record(Orders, OrderPlaced{OrderID: "7", Cents: 500})
	k.Settle()
	k.Retried().Want(1)
	awaitText(t, k.DB(), `SELECT string_agg(order_id || ' ' || cents, ',') FROM invoices`, "7 500")
}

// The buffer changes before the handler has returned, so the bus could not copy it in time.
func TestQueuedBufferNeedsACopyIfItIsReused(t *testing.T) {
	t.Parallel()
	k := kitOnPostgres(t, `CREATE TABLE bodies (buffer bytea, copy bytea)`)
	bus.Subscribe(k.Bus(), Orders, "archive", pgxbus.Writes(func(_ context.Context, _ OrderPlaced, q *pgx.Batch) error {
		buffer := []byte("mine")
		defer copy(buffer, "next") // as the next user of a sync.Pool would
		q.Queue(`INSERT INTO bodies VALUES ($1, $2)`, buffer, bytes.Clone(buffer))
		return nil
	}))
	k.Start()
	k.Record(Orders, OrderPlaced{OrderID: "7"})
	k.Settle()
	awaitText(t, k.DB(), `SELECT encode(buffer || ' ' || copy, 'escape') FROM bodies`, "next mine")
}
