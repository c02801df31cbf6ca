package main

import (
	"context"
	"database/sql"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/outbox"
)

var Webhooks = event.NewTopic("webhooks", WebhookDue{})

// WebhookDue tells a tenant's endpoint about an order.
type WebhookDue struct{ Tenant, Order string }

func (WebhookDue) EventType() string { return "webhook.due" }

// PartitionKey gives each tenant three keys, so at most three of its calls run at once.
func (e WebhookDue) PartitionKey() string {
	return fmt.Sprint(e.Tenant, "/", crc32.ChecksumIEEE([]byte(e.Order))%3)
}

// TurnsTable has the time of each tenant's last job, in Unix seconds.
const TurnsTable = `CREATE TABLE turns (tenant TEXT PRIMARY KEY, due BIGINT NOT NULL)`

// RecordInTurn gives each tenant one job a second.
func RecordInTurn(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, e WebhookDue) error {
	var due int64
	err := tx.QueryRowContext(ctx, `INSERT INTO turns VALUES ($1, $2) ON CONFLICT (tenant)
		DO UPDATE SET due = CASE WHEN turns.due < $2 THEN $2 ELSE turns.due + 1 END RETURNING due`,
		e.Tenant, time.Now().Unix()).Scan(&due)
	if err != nil {
		return err
	}
	return box.RecordAt(ctx, tx, Webhooks, time.Unix(due, 0), e)
}

// Sender calls the endpoints of tenants. Post should send bus.IdempotencyKey(ctx) with each request.
type Sender struct {
	Post func(ctx context.Context, e WebhookDue) error
}

func (s Sender) Register(b *bus.Bus) {
	bus.Subscribe(b, Webhooks, "sender", bus.Call(s.send, nil), bus.WithTimeout(10*time.Second))
}

func (s Sender) send(ctx context.Context, e WebhookDue) (struct{}, error) {
	if err := s.Post(ctx, e); err != nil {
		return struct{}{}, bus.RetryAfter(err, 5*time.Minute)
	}
	return struct{}{}, nil
}
