package main

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
)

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
