package main

import (
	"context"
	"database/sql"
	"errors"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/outbox"
)

func TestUniqueJobRunsOnceAsLongAsTheInboxKeepsItsID(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), Invoices, "billing", succeed[InvoiceDue])
		january := InvoiceDue{"acme", "2026-01"}
		k.Record(Invoices, january)
		k.Record(Invoices, january) // the first is still pending
		k.Duplicate(1)
		k.Start()
		k.Record(Invoices, InvoiceDue{"acme", "2026-02"}, InvoiceDue{"bolt", "2026-01"})
		k.Settle()
		k.Handled().Want(3)

		k.Advance(13 * 24 * time.Hour)                             // the outbox has deleted the row
		k.Record(Invoices, january, InvoiceDue{"acme", "2026-03"}) // on SQLite, the newest row is never deleted
		k.Settle()
		k.Handled().Want(4)

		k.Advance(15 * 24 * time.Hour)
		k.Record(Invoices, january)
		k.Settle()
		k.Handled().Want(5)
	}, bustest.WithOutbox(outbox.WithRetention(7*24*time.Hour))) // as in a service
}

func TestUniqueJobDoesNotRunAgainAfterItBecameADeadLetter(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), Invoices, "billing", succeed[InvoiceDue])
		k.FailAttempt(1, bus.Permanent(errors.New("no address")))
		k.Start()
		for range 2 {
			k.Record(Invoices, InvoiceDue{"acme", "2026-01"})
			k.Settle()
		}
		k.DeadLettered().Want(1)
		k.Handled().Want(0)
	})
}

func TestDebouncedJobRunsAMinuteAfterTheLastChange(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), Indexing, "search", succeed[IndexDue])
		k.Start()
		change := func(document string) {
			inTx(k, func(ctx context.Context, tx *sql.Tx) error { return IndexSoon(ctx, k.Outbox(), tx, document) })
		}
		change("other")
		for range 5 {
			change("manual")
			k.Advance(55 * time.Second)
		}
		k.Handled().Key("other").Want(1)
		k.Handled().Key("manual").Want(0)
		k.Advance(10 * time.Second)
		k.Handled().Key("manual").Want(1)

		change("manual")
		k.Advance(time.Hour)
		k.Handled().Key("manual").Want(2)
	})
}

func TestChangeIsNotLostIfTheDebouncedJobIsAlreadyDue(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		bus.Handle(k.Bus(), Indexing, "search", succeed[IndexDue])
		k.Start()
		k.DelayDelivery(time.Hour)
		for range 2 {
			inTx(k, func(ctx context.Context, tx *sql.Tx) error { return IndexSoon(ctx, k.Outbox(), tx, "manual") })
			<-time.After(2 * time.Minute)
		}
		k.Handled().Want(0)
		k.Settle()
		k.Handled().Want(2)
	})
}
