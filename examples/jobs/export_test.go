package main

import (
	"context"
	"database/sql"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/bus/bustest"
)

// export runs an export of five pages until nothing is left to do.
func export(t *testing.T, k *bustest.Kit, upload func(page int) error) Exporter {
	execute(t, k, tables)
	x := Exporter{k.DB(), k.Outbox(), func(_ context.Context, e PageDue) (string, error) { return "a.csv", upload(e.Page) }}
	x.Register(k.Bus())
	k.Start()
	inTx(k, func(ctx context.Context, tx *sql.Tx) error { return x.Start(ctx, tx, "a", 5) })
	k.Settle()
	return x
}

func cancelExport(k *bustest.Kit) error {
	ctx := context.Background()
	return k.Outbox().InTx(ctx, func(tx *sql.Tx) error { return Exporter{}.Cancel(ctx, tx, "a") })
}

func wantExport(t *testing.T, x Exporter, want Export) {
	t.Helper()
	if got, err := x.Read(t.Context(), "a"); err != nil || got != want {
		t.Errorf("the export is %+v with the error %v, want %+v", got, err, want)
	}
}

func TestLongWorkRepeatsAtMostOneStepAfterACrash(t *testing.T) {
	t.Parallel()
	bustest.EveryCrash(t, func(t *testing.T, k *bustest.Kit) {
		var pages []int
		x := export(t, k, func(page int) error {
			pages = append(pages, page)
			return nil
		})
		if len(pages) > 6 || !slices.Equal(slices.Compact(slices.Clone(pages)), []int{1, 2, 3, 4, 5}) {
			t.Errorf("uploaded %v, want 1 to 5 and at most one page twice", pages)
		}
		must(t, cancelExport(k)) // too late
		wantExport(t, x, Export{"complete", 5, "a.csv"})
	}, bustest.WithConfig("seambus.yaml"))
}

func TestCancelledWorkEndsAfterItsCurrentStep(t *testing.T) {
	for name, result := range map[string]error{"the step succeeds": nil, "the step fails": errors.New("no space")} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
				x := export(t, k, func(page int) error {
					if page == 2 {
						return errors.Join(cancelExport(k), result)
					}
					return nil
				})
				k.Recorded().Want(2)
				k.DeadLettered().Want(0)
				wantExport(t, x, Export{State: "cancelled", Done: 1})
			})
		})
	}
}

func TestWorkIsStalledAfterTenMinutesWithoutProgress(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		x := export(t, k, func(int) error { return bus.Permanent(errors.New("no data")) })
		k.Advance(9 * time.Minute)
		wantExport(t, x, Export{State: "running"})
		k.Advance(2 * time.Minute)
		wantExport(t, x, Export{State: "stalled"})
	})
}
