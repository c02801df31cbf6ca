// Package mail tells customers that their order is ready. It waits for the mail service in the first
// step of [bus.Call], so the database's only connection stays free for the board.
package mail

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/examples/fulfillment/contract"
	"github.com/seambus/seambus/inbox"
)

// Group is the consumer group of the mails. With its own group, a slow mail does not delay the board.
const Group = "mails"

// Service sends a mail to the customer of an order, and returns the mail's id. It must send only one
// mail for each idempotency key.
type Service func(ctx context.Context, idempotencyKey string, order int64, text string) (id string, err error)

// ToLog returns the service of the demonstration. It logs each mail, and sends none.
func ToLog(log *slog.Logger) Service {
	return func(ctx context.Context, idempotencyKey string, order int64, text string) (string, error) {
		log.InfoContext(ctx, "mail", "order", order, "text", text, "idempotency_key", idempotencyKey)
		return idempotencyKey, nil
	}
}

// Subscribe creates the table of sent mails, and subscribes to the orders. The bus's inbox must be in db.
func Subscribe(ctx context.Context, db *sql.DB, b *bus.Bus, service Service) error {
	if _, err := db.ExecContext(ctx, `CREATE TABLE IF NOT EXISTS mails (order_id INTEGER NOT NULL, id TEXT NOT NULL)`); err != nil {
		return fmt.Errorf("mail: schema: %w", err)
	}
	bus.Subscribe(b, contract.Orders, Group, bus.Call(service.send, store))
	return nil
}

// send has no transaction. It returns the mail's id, or "" if the event needs no mail.
func (s Service) send(ctx context.Context, e contract.OrderStatusChanged) (string, error) {
	if e.Status != contract.Ready {
		return "", nil
	}
	return s(ctx, bus.IdempotencyKey(ctx), e.OrderID, "Your order is ready.")
}

// store runs in the inbox's transaction, so it takes effect once even if send was repeated.
func store(ctx context.Context, e contract.OrderStatusChanged, id string) error {
	if id == "" {
		return nil
	}
	_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO mails (order_id, id) VALUES (?, ?)`, e.OrderID, id)
	return err
}
