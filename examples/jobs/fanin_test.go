package main

import (
	"slices"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
)

func startFanIn(t *testing.T, k *bustest.Kit) {
	must(t, FanIn.Register(k.Bus(), k.Outbox()))
	k.Start()
}

func wantEnded(t *testing.T, k *bustest.Kit, want ...BatchEnded) {
	t.Helper()
	k.Settle()
	if got := payloads[BatchEnded](t, k.Recorded().Topic("results")); !slices.Equal(got, want) {
		t.Errorf("ended: %v, want %v", got, want)
	}
	k.DeadLettered().Want(0)
}

func partsDone(from, to int) (done []event.Event) {
	for part := from; part < to; part++ {
		done = append(done, PartDone{"7", part})
	}
	return done
}

func TestBatchEndsOnceInEveryOrderAndCountsARepeatedPartOnce(t *testing.T) {
	t.Parallel()
	bustest.EveryOrder(t, func(t *testing.T, k *bustest.Kit) {
		startFanIn(t, k)
		k.Record(Batches, BatchStarted{"7", 3})
		k.Record(Parts, PartDone{"7", 0}, PartDone{"7", 0}, PartDone{"7", 1})
		wantEnded(t, k)
		k.Record(Parts, PartDone{"7", 2}, PartDone{"7", 2})
		wantEnded(t, k, BatchEnded{"7", 0})
	})
}

func TestAllPartsMayFinishBeforeTheBatchStarts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startFanIn(t, k)
		k.Record(Parts, partsDone(0, 150)...)
		wantEnded(t, k)
		k.Record(Batches, BatchStarted{"7", 150})
		wantEnded(t, k, BatchEnded{"7", 0})
	})
}

func TestBatchWithoutPartsEndsAtOnce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startFanIn(t, k)
		k.Record(Batches, BatchStarted{"7", 0})
		wantEnded(t, k, BatchEnded{"7", 0})
	})
}

func TestDeadlineReportsMissingPartsAndLatePartsChangeNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		startFanIn(t, k)
		k.Record(Batches, BatchStarted{"7", 150})
		k.Record(Parts, partsDone(0, 10)...)
		k.Advance(59 * time.Minute)
		wantEnded(t, k)
		k.Advance(2 * time.Minute)
		wantEnded(t, k, BatchEnded{"7", 140})
		k.Record(Parts, partsDone(10, 150)...)
		wantEnded(t, k, BatchEnded{"7", 140})
	})
}
