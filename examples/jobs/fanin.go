package main

import (
	"context"
	"slices"
	"time"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/saga"
)

var (
	Batches = event.NewTopic("batches", BatchStarted{})
	Parts   = event.NewTopic("parts", PartDone{})
	Results = event.NewTopic("results", BatchEnded{})
)

// BatchStarted says how many parts a batch has. Record it together with the jobs of the parts.
type BatchStarted struct {
	Batch string
	Parts int
}

// PartDone is recorded by the handler of a part, in its transaction.
type PartDone struct {
	Batch string
	Part  int
}

// BatchEnded comes once for each batch. Missing is zero if all parts have finished in time.
type BatchEnded struct {
	Batch   string
	Missing int
}

func (BatchStarted) EventType() string      { return "batch.started" }
func (PartDone) EventType() string          { return "part.done" }
func (BatchEnded) EventType() string        { return "batch.ended" }
func (e BatchStarted) PartitionKey() string { return e.Batch }
func (e PartDone) PartitionKey() string     { return e.Batch }
func (e BatchEnded) PartitionKey() string   { return e.Batch }

type Batch struct {
	Started bool
	Parts   int
	Done    []int
}

var FanIn = saga.Saga[Batch]{Name: "fan-in", Steps: []saga.Step[Batch]{
	saga.Start(Batches, BatchStarted.PartitionKey, func(ctx context.Context, b *saga.Instance[Batch], e BatchStarted) error {
		b.State.Started, b.State.Parts = true, e.Parts
		b.SetDeadline("parts", b.Time().Add(time.Hour))
		return endIfComplete(ctx, b)
	}),
	// Start and not On: an instance keeps only 100 events that come before its start.
	saga.Start(Parts, PartDone.PartitionKey, func(ctx context.Context, b *saga.Instance[Batch], e PartDone) error {
		if !slices.Contains(b.State.Done, e.Part) {
			b.State.Done = append(b.State.Done, e.Part)
		}
		return endIfComplete(ctx, b)
	}),
	saga.OnDeadline("parts", end),
	saga.AfterEnd(Parts, func(context.Context, *saga.Instance[Batch], PartDone) error { return nil }),
}}

func endIfComplete(ctx context.Context, b *saga.Instance[Batch]) error {
	if !b.State.Started || len(b.State.Done) < b.State.Parts {
		return nil
	}
	return end(ctx, b)
}

func end(ctx context.Context, b *saga.Instance[Batch]) error {
	b.Finish()
	return b.Record(ctx, Results, BatchEnded{Batch: b.ID(), Missing: b.State.Parts - len(b.State.Done)})
}
