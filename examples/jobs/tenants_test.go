package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
)

func webhooks(tenant string, n int) (due []event.Event) {
	for order := range n {
		due = append(due, WebhookDue{tenant, fmt.Sprint(order), "paid"})
	}
	return due
}

func wantSent(t *testing.T, k *bustest.Kit, want map[string]int) {
	t.Helper()
	got := make(map[string]int)
	for _, e := range payloads[WebhookDue](t, k.Handled()) {
		got[e.Tenant]++
	}
	if !maps.Equal(got, want) {
		t.Errorf("sent %v, want %v", got, want)
	}
}

func TestTenantHasThreeCallsAtOnceAndOthersDoNotWait(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		Sender{Post: func(context.Context, WebhookDue) error {
			<-time.After(time.Second)
			return nil
		}}.Register(k.Bus())
		k.Start()
		k.Record(Webhooks, webhooks("big", 100)...)
		k.Record(Webhooks, webhooks("small", 1)...)
		<-time.After(1500 * time.Millisecond)
		wantSent(t, k, map[string]int{"big": 3, "small": 1})
		k.Settle()
		wantSent(t, k, map[string]int{"big": 100, "small": 1})
	})
}

func TestTenantGetsOneJobASecondAndSavesNoTurnsWhileIdle(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		Sender{Post: succeed[WebhookDue]}.Register(k.Bus())
		k.Start()
		record := func(tenant string, n int) {
			for _, e := range webhooks(tenant, n) {
				inTx(k, func(ctx context.Context, tx *sql.Tx) error { return RecordInTurn(ctx, k.Outbox(), tx, e.(WebhookDue)) })
			}
		}
		record("big", 30)
		record("small", 2)
		<-time.After(11500 * time.Millisecond)
		wantSent(t, k, map[string]int{"big": 10, "small": 2})
		<-time.After(time.Minute + 500*time.Millisecond)
		record("big", 30)
		<-time.After(6500 * time.Millisecond)
		wantSent(t, k, map[string]int{"big": 35, "small": 2})
	})
}

// Three dead tenants have nine keys. With a plain error, five would look like an outage.
func TestDeadEndpointsDoNotDelayOtherTenants(t *testing.T) {
	for name, fail := range map[string]func(context.Context) error{
		"refuses": func(context.Context) error { return errors.New("connection refused") },
		"hangs":   func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
				var repaired atomic.Bool
				Sender{Post: func(ctx context.Context, e WebhookDue) error {
					if strings.HasPrefix(e.Tenant, "dead") && !repaired.Load() {
						return fail(ctx)
					}
					return nil
				}}.Register(k.Bus())
				k.Start()
				for _, tenant := range []string{"dead-1", "dead-2", "dead-3"} {
					k.Record(Webhooks, webhooks(tenant, 20)...)
				}
				for round := 1; round <= 10; round++ {
					<-time.After(97 * time.Second)
					k.Record(Webhooks, webhooks("good", 5)...)
					<-time.After(10 * time.Millisecond)
					wantSent(t, k, map[string]int{"good": 5 * round})
				}
				repaired.Store(true)
				k.Settle()
				wantSent(t, k, map[string]int{"good": 50, "dead-1": 20, "dead-2": 20, "dead-3": 20})
			})
		})
	}
}

func TestAllEventsOfADeadEndpointBecomeDeadLettersAfterADay(t *testing.T) {
	inVirtualTime(t, func(_ *testing.T, k *bustest.Kit) {
		Sender{Post: func(context.Context, WebhookDue) error { return errors.New("connection refused") }}.Register(k.Bus())
		k.Start()
		k.Record(Webhooks, WebhookDue{"dead", "7", "paid"}, WebhookDue{"dead", "7", "sent"})
		<-time.After(24*time.Hour - time.Minute)
		k.DeadLettered().Want(0)
		<-time.After(62 * time.Minute)
		k.DeadLettered().Want(2)
	})
}
