package recipes_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config/pgxdb"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox/pgxinbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox/pgxoutbox"
)

// WithCaller returns the context for a request, after you have checked who sent it.
func WithCaller(ctx context.Context, tenant, user string) context.Context {
	return event.WithHeader(event.WithHeader(ctx, "tenant", tenant), "user", user)
}

// EnterTenant switches the rest of tx to the tenant's schema.
func EnterTenant(ctx context.Context, tx pgx.Tx, tenant string) error {
	if tenant == "" {
		return bus.Permanent(errors.New("the event has no tenant"))
	}
	path := pgx.Identifier{"tenant_" + tenant}.Sanitize() + ", messaging"
	_, err := tx.Exec(ctx, `SELECT set_config('search_path', $1, true)`, path)
	return err
}

func WriteInvoice(ctx context.Context, e OrderPlaced) error {
	tx, err := pgxinbox.Tx(ctx)
	if err != nil {
		return err
	}
	if err := EnterTenant(ctx, tx, event.Header(ctx, "tenant")); err != nil {
		return err
	}
	user := event.Header(ctx, "user")
	_, err = tx.Exec(ctx, `INSERT INTO invoices (order_id, placed_by) VALUES ($1, $2)`, e.OrderID, user)
	return err
}

func TestEachEventReachesTheSchemaOfItsTenant(t *testing.T) {
	t.Parallel()
	for _, behindPooler := range []bool{false, true} {
		t.Run(fmt.Sprint("postgres, behind PgBouncer: ", behindPooler), func(t *testing.T) {
			direct, pooled := dialecttest.PgBouncer(t) // a database, so the schemas can have the page's names
			db := direct.Open(t)
			const reset = `DROP SCHEMA IF EXISTS messaging, tenant_a, tenant_b CASCADE; ALTER ROLE CURRENT_USER IN DATABASE seambus_test_pooled RESET search_path`
			exec(t, db, reset)
			t.Cleanup(func() { exec(t, db, reset) })
			exec(t, db, `CREATE SCHEMA messaging;
				CREATE SCHEMA tenant_a CREATE TABLE invoices (order_id text, placed_by text);
				CREATE SCHEMA tenant_b CREATE TABLE invoices (order_id text, placed_by text)`)
			direct.DSN += "&search_path=messaging,public"
			direct.Migrated(t, dialect.SetOutbox, dialect.SetInbox, dialect.SetLog)
			awaitText(t, db, `SELECT string_agg(DISTINCT schemaname, ' ') FROM pg_tables WHERE tablename LIKE 'seambus%'`, "messaging")
			url := direct.DSN
			if behindPooler {
				exec(t, db, `ALTER ROLE CURRENT_USER IN DATABASE seambus_test_pooled SET search_path = messaging, public`)
				url = pooled.DSN
			}
			app := open(t, "tenants.yaml", "DATABASE_URL="+url)
			bus.Handle(app.Bus(), Orders, "single", WriteInvoice)
			bus.HandleBatch(app.Bus(), Orders, "batch", bus.Each(WriteInvoice))
			run(t, app)

			box := app.Outbox("default")
			for n, tenant := range []string{"a", "b", "a", "b"} {
				ctx := WithCaller(t.Context(), tenant, "user of "+tenant)
				must(t, pgxoutbox.InTx(ctx, box, pgxdb.Pool(app.DB("main")), func(tx pgx.Tx) error {
					return errors.Join(EnterTenant(ctx, tx, tenant), box.Record(ctx, pgxoutbox.Tx(tx), Orders, OrderPlaced{OrderID: fmt.Sprint(n)}))
				}))
			}
			const invoices = `SELECT string_agg(order_id, '' ORDER BY order_id) || ' ' || string_agg(DISTINCT placed_by, '') FROM `
			awaitText(t, db, invoices+`tenant_a.invoices`, "0022 user of a")
			awaitText(t, db, invoices+`tenant_b.invoices`, "1133 user of b")
		})
	}
}
