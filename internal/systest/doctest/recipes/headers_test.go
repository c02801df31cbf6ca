package recipes_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

// PublishFor publishes an order with the header "tenant". Record and Send take the same context.
func PublishFor(ctx context.Context, b *bus.Bus, tenant string, e OrderPlaced) error {
	return b.Publish(event.WithHeader(ctx, "tenant", tenant), Orders, e)
}

// RegisterAudit stores each event of the "orders" topic exactly once, in order per key.
func RegisterAudit(b *bus.Bus) {
	bus.Subscribe(b, event.NewTopic("orders"), "audit", bus.OnAny(func(ctx context.Context, e *event.Envelope) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO audit (id, type, tenant, payload) VALUES ($1, $2, $3, $4)`,
			e.ID, e.Type, event.Header(ctx, "tenant"), e.Data)
		return err
	}))
}

func TestAuditLogHasEachEventOnceWithItsTenant(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		exec(t, k.DB(), `CREATE TABLE audit (id TEXT, type TEXT, tenant TEXT, payload BLOB)`)
		RegisterAudit(k.Bus())
		k.Start()
		k.Duplicate(2)
		must(t, PublishFor(t.Context(), k.Bus(), "acme", OrderPlaced{OrderID: "7"}))
		k.SetHeader("tenant", "zenith")
		k.Record(Orders, OrderPlaced{OrderID: "7", Cents: 5})
		k.Settle()
		k.Recorded().Header("tenant", "zenith").Want(1)
		k.Handled().Header("tenant", "acme").Want(1)
		awaitText(t, k.DB(), `SELECT group_concat(tenant || ' ' || CAST(payload AS TEXT), ', ') FROM audit`,
			`acme {"orderId":"7","cents":0}, zenith {"orderId":"7","cents":5}`)
	})
}

func TestReminderInheritsTheTenantThatTheConfigFileLists(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t, bustest.WithConfig("tenants.yaml"))
		reminders := event.NewTopic("reminders", OrderPlaced{})
		bus.Handle(k.Bus(), Orders, "billing", func(ctx context.Context, e OrderPlaced) error {
			return k.Outbox().RecordAt(ctx, inbox.Tx(ctx), reminders, time.Now().Add(time.Hour), e)
		})
		k.Start()
		must(t, k.Bus().Publish(WithCaller(t.Context(), "acme", "ann"), Orders, OrderPlaced{OrderID: "7"}))
		k.Settle()
		k.Advance(2 * time.Hour)
		k.Settle()
		k.Published().Topic("reminders").Header("tenant", "acme").Header("user", "ann").Want(1)
	})
}
