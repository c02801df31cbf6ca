package main

import (
	"context"
	"database/sql"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
)

// beginBatch begins a batch with a deadline in an hour. Each bulk mail is one of its parts.
func beginBatch(k *bustest.Kit, parts int) {
	f := FanIn{k.Outbox()}
	bus.Handle(k.Bus(), BulkMails, "mailer", func(ctx context.Context, _ MailDue) error { return f.PartDone(ctx, "7") })
	bus.Subscribe(k.Bus(), Batches, "fan-in", bus.On(f.OnDeadline), bus.Ignore[BatchEnded]())
	inTx(k, func(ctx context.Context, tx *sql.Tx) error {
		_, err := f.Begin(ctx, tx, "7", parts, time.Now().Add(time.Hour))
		return err
	})
	k.Start()
}

func wantEnded(t *testing.T, k *bustest.Kit, want ...BatchEnded) {
	t.Helper()
	k.Settle()
	if got := payloads[BatchEnded](t, k.Recorded().Type("batch.ended")); !slices.Equal(got, want) {
		t.Errorf("ended: %v, want %v", got, want)
	}
	k.DeadLettered().Want(0)
}

func TestBatchEndsOnceAndCountsARepeatedPartOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		beginBatch(k, 3)
		k.Duplicate(10)
		k.FailAttempt(1, nil)
		k.Record(BulkMails, MailDue{To: "ann"}, MailDue{To: "bob"})
		wantEnded(t, k)
		k.Record(BulkMails, MailDue{To: "cem"})
		wantEnded(t, k, BatchEnded{"7", 0})
		k.Advance(2 * time.Hour)
		wantEnded(t, k, BatchEnded{"7", 0})
	})
}

func TestBatchWithoutPartsEndsAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		beginBatch(k, 0)
		wantEnded(t, k, BatchEnded{"7", 0})
	})
}

func TestDeadlineReportsMissingPartsAndLatePartsChangeNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		beginBatch(k, 3)
		k.Record(BulkMails, MailDue{To: "ann"})
		k.Advance(59 * time.Minute)
		wantEnded(t, k)
		k.Advance(2 * time.Minute)
		wantEnded(t, k, BatchEnded{"7", 2})
		k.Record(BulkMails, MailDue{To: "bob"}, MailDue{To: "cem"})
		wantEnded(t, k, BatchEnded{"7", 2})
	})
}
