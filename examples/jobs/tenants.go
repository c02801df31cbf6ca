package main

import (
	"context"
	"database/sql"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
)

var Webhooks = event.NewTopic("webhooks", WebhookDue{})

// WebhookDue tells a tenant's endpoint about an order.
type WebhookDue struct{ Tenant, Order, State string }

func (WebhookDue) EventType() string { return "webhook.due" }

// PartitionKey gives each tenant three keys, so at most three of its calls run at once.
func (e WebhookDue) PartitionKey() string {
	return fmt.Sprint(e.Tenant, "/", crc32.ChecksumIEEE([]byte(e.Order))%3)
}

// RecordInTurn gives each tenant one job a second. The tenant's row stays locked until tx ends.
// Call it in the transaction that changes your data, and only if the data has changed. A repeated
// request then sends no second webhook. An idle tenant's job is due within two seconds.
func RecordInTurn(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, e WebhookDue) error {
	var last int64
	err := tx.QueryRowContext(ctx, `INSERT INTO turns VALUES ($1, 0)
		ON CONFLICT (tenant) DO UPDATE SET due = turns.due RETURNING due`, e.Tenant).Scan(&last)
	if err != nil {
		return err
	}
	// Always in the future: a job for now would overtake due jobs that a late relay has not taken yet.
	due := max(last+1, time.Now().Unix()+2)
	if err := box.RecordAt(ctx, tx, Webhooks, time.Unix(due, 0), e); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `UPDATE turns SET due = $2 WHERE tenant = $1`, e.Tenant, due)
	return err
}

// Sender calls the endpoints of tenants. Post should send bus.IdempotencyKey(ctx) with each request.
//
// If an endpoint hangs, each call takes the whole timeout of 10 seconds. The tenant's three keys then
// make six calls a minute each, so its backlog grows if it gets more than 18 events a minute.
type Sender struct {
	Post func(ctx context.Context, e WebhookDue) error
}

func (s Sender) Register(b *bus.Bus) {
	bus.Subscribe(b, Webhooks, "sender", bus.Call(s.send, nil), bus.WithTimeout(10*time.Second),
		bus.WithRetry(middleware.RetryPolicy{MaxAttempts: 100})) // enough attempts for more than a day
}

// send retries for a day. Permanent and RetryAfter return nil if the call has succeeded.
func (s Sender) send(ctx context.Context, e WebhookDue) (struct{}, error) {
	err := s.Post(ctx, e)
	env, _ := event.FromContext(ctx)
	age := time.Since(env.Time)
	if age > 24*time.Hour {
		return struct{}{}, bus.Permanent(err)
	}
	return struct{}{}, bus.RetryAfter(err, min(2*time.Minute+age/4, time.Hour))
}
