package recipes_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

// OrderPlaced is declared once, in a module of the shop's team that imports only package event.
type OrderPlaced struct {
	OrderID string `json:"orderId"`
	Cents   int64  `json:"cents"`
}

func (OrderPlaced) EventType() string      { return "order.placed" }
func (e OrderPlaced) PartitionKey() string { return e.OrderID }

var Orders = event.NewTopic("orders", OrderPlaced{})

func TestTwoServicesShareOnlyTheTransport(t *testing.T) {
	testlevel.Central(t)
	t.Parallel()
	shopDB, billingDB, events := dialecttest.Postgres(t), dialecttest.Postgres(t), dialecttest.Postgres(t)
	shopDB.Migrated(t, dialect.SetOutbox)
	events.Migrated(t, dialect.SetLog)
	invoices := billingDB.Migrated(t, dialect.SetInbox)
	exec(t, invoices, `CREATE TABLE invoices (cents bigint)`)

	shop := open(t, "shop.yaml", "SHOP_URL="+shopDB.DSN, "EVENTS_URL="+events.DSN)
	billing := open(t, "billing.yaml", "BILLING_URL="+billingDB.DSN, "EVENTS_URL="+events.DSN)
	bus.Handle(billing.Bus(), Orders, "billing", func(ctx context.Context, e OrderPlaced) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO invoices VALUES ($1)`, e.Cents)
		return err
	})
	run(t, shop)
	run(t, billing)
	box := shop.Outbox("default")
	must(t, box.InTx(t.Context(), func(tx *sql.Tx) error { return box.Record(t.Context(), tx, Orders, OrderPlaced{"41", 990}) }))
	awaitText(t, invoices, `SELECT sum(cents) FROM invoices`, "990")
}
