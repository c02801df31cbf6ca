package recipes_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/bus/pgxbus"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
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
	t.Parallel()
	d := dialecttest.Postgres(t)
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		t.Helper()
		exec(t, k.DB(), `CREATE TABLE orders (id text, cents bigint); CREATE TABLE invoices (order_id text, cents bigint)`)
		s := BusyShop{Pool: k.Pool(), Outbox: k.Outbox()}
		s.Register(k.Bus())
		k.Start()
		k.Duplicate(1)
		k.Do(func(ctx context.Context) error { return s.Place(ctx, OrderPlaced{OrderID: "7", Cents: 500}) })
		k.Settle()
		awaitText(t, k.DB(), `SELECT count(*) || ' ' || (SELECT count(*) FROM orders) FROM invoices`, "1 1")
	}, bustest.WithDatabase(d.Driver, d.DSN), bustest.WithPatience(2*time.Minute))
}
