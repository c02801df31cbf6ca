package handling_test

// This file has the code of the section "Change a type within one program" of docs/guide/events.md.

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/outbox"
)

type ReceiptDueV1 struct {
	OrderID string `json:"orderId"`
	Euros   int    `json:"euros"`
}

type ReceiptDue struct {
	OrderID string `json:"orderId"`
	Cents   int    `json:"cents"`
}

func (ReceiptDueV1) EventType() string      { return "receipt.due" }
func (ReceiptDue) EventType() string        { return "receipt.due" }
func (e ReceiptDueV1) PartitionKey() string { return e.OrderID }
func (e ReceiptDue) PartitionKey() string   { return e.OrderID }

func (ReceiptDue) SchemaVersion() string { return "2" }

var Receipts = event.NewTopic("receipts", ReceiptDue{}).WithUpgrades(
	event.Upgrade(func(old ReceiptDueV1) ReceiptDue {
		return ReceiptDue{OrderID: old.OrderID, Cents: 100 * old.Euros}
	}),
)

func recordReceipt(ctx context.Context, box *outbox.Outbox, tx *sql.Tx, id string, euros int) error {
	return box.Record(ctx, tx, Receipts, ReceiptDueV1{OrderID: id, Euros: euros})
}

// During a rollout, and during its rollback, each of two neighbouring releases handles the events of both.
func TestJobChangesItsTypeThroughTwoDeploymentsAndBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		k, before := bustest.New(t), event.NewTopic("receipts", ReceiptDueV1{})
		records := []func(context.Context, *sql.Tx) error{
			func(ctx context.Context, tx *sql.Tx) error {
				return k.Outbox().Record(ctx, tx, before, ReceiptDueV1{"7", 5})
			},
			func(ctx context.Context, tx *sql.Tx) error { return recordReceipt(ctx, k.Outbox(), tx, "7", 5) },
			func(ctx context.Context, tx *sql.Tx) error {
				return k.Outbox().Record(ctx, tx, Receipts, ReceiptDue{"7", 500})
			},
		}
		var cents []int
		// run lets the release handler handle one event of each of the releases recorders.
		run := func(handler int, recorders ...int) {
			t.Helper()
			for _, r := range recorders {
				k.Do(func(ctx context.Context) error {
					return k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return records[r](ctx, tx) })
				})
			}
			k.Run(func(ctx context.Context) error {
				b, err := bus.New(k.Transport(), append(k.BusOptions(), bus.WithOutbox(k.Outbox()), bus.WithInbox(k.Inbox()))...)
				if err != nil {
					return err
				}
				if handler == 0 {
					bus.Handle(b, before, "mail", func(_ context.Context, e ReceiptDueV1) error { cents = append(cents, 100*e.Euros); return nil })
				} else {
					bus.Handle(b, Receipts, "mail", func(_ context.Context, e ReceiptDue) error { cents = append(cents, e.Cents); return nil })
				}
				return b.Run(ctx)
			})
			await.Virtual(time.Minute)
			k.Settle()
			k.Stop()
		}
		for _, rollout := range [][2]int{{0, 1}, {1, 2}, {2, 1}, {1, 0}} {
			run(rollout[0], rollout[:]...)
			run(rollout[1], rollout[:]...)
		}
		k.DeadLettered().Want(0)

		run(0, 2) // two releases back
		letters := k.DeadLettered().Want(1).All()
		if want := `the event has schema version "2", this program has no schema version: deploy a consumer`; len(letters) == 1 &&
			!strings.Contains(letters[0].Err.Error(), want) {
			t.Errorf("the dead letter says: %v", letters[0].Err)
		}
		if _, err := k.Inbox().Redrive(t.Context(), inbox.Order{By: "ann", Why: "deployed"}); err != nil {
			t.Fatal(err)
		}
		run(1)
		if want := slices.Repeat([]int{500}, 17); !slices.Equal(cents, want) {
			t.Errorf("the receipts have %v cents, want %v", cents, want)
		}
	})
}
