package recipes_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/internal/testkit/doctest"
)

func TestPageOfHandlersShowsTestedCode(t *testing.T) {
	t.Parallel()
	doctest.Same(t, 4, "../../../../docs/guide/handlers.md", "handlers_test.go", "writes_test.go", "slow.yaml", "../../../../examples/jobs/export.go")
}

// Mailer sends a confirmation email for each order.
type Mailer struct {
	Send func(ctx context.Context, idempotencyKey, order string) (mailID string, err error)
}

func (m Mailer) Register(b *bus.Bus) {
	bus.Subscribe(b, Orders, "mail", bus.Call(m.send, m.store))
}

// send has no transaction.
func (m Mailer) send(ctx context.Context, e OrderPlaced) (string, error) {
	return m.Send(ctx, bus.IdempotencyKey(ctx), e.OrderID)
}

// store commits together with the event's id. It may record events.
func (m Mailer) store(ctx context.Context, e OrderPlaced, mailID string) error {
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO mails VALUES ($1, $2)`, e.OrderID, mailID)
	return err
}

const mailsTable = `CREATE TABLE mails (order_id text, mail_id text)`

// The pool has 8 connections, and 20 calls wait at once.
func TestSlowCallsLeaveConnectionsToOtherGroups(t *testing.T) {
	t.Parallel()
	d := dialecttest.Postgres(t)
	db := d.Migrated(t, dialect.SetInbox)
	exec(t, db, mailsTable)
	var waiting, billed atomic.Int64
	answer := make(chan struct{})
	app := open(t, "slow.yaml", "DATABASE_URL="+d.DSN)
	Mailer{Send: func(_ context.Context, key, _ string) (string, error) {
		waiting.Add(1)
		select {
		case <-answer:
		case <-t.Context().Done():
		}
		return key, nil
	}}.Register(app.Bus())
	bus.Handle(app.Bus(), Orders, "billing", func(context.Context, OrderPlaced) error {
		billed.Add(1)
		return nil
	})
	run(t, app)
	for n := range 20 {
		must(t, app.Bus().Publish(t.Context(), Orders, OrderPlaced{OrderID: fmt.Sprint(n)}))
	}
	await.That(t, "billing is done while all calls wait", func() bool { return billed.Load() == 20 && waiting.Load() == 20 })
	close(answer)
	awaitText(t, db, `SELECT count(DISTINCT mail_id) FROM mails`, "20")
}

func TestCrashBetweenTheStepsRepeatsTheCallWithItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k := bustest.New(t)
		exec(t, k.DB(), mailsTable)
		var keys []string
		Mailer{Send: func(_ context.Context, key, _ string) (string, error) {
			keys = append(keys, key)
			return "mail-1", nil
		}}.Register(k.Bus())
		k.Start()
		k.CrashAt(bustest.Called)
		k.Record(Orders, OrderPlaced{OrderID: "7"})
		k.Settle()
		if len(keys) != 2 || keys[0] != keys[1] {
			t.Errorf("the mail service got the keys %q, want the same key twice", keys)
		}
		awaitText(t, k.DB(), `SELECT count(*) FROM mails`, "1")
	})
}
