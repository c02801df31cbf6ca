package main

import (
	"context"

	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/saga"
)

// Order is what the checkout remembers about one order.
type Order struct{ Paid, Reserved bool }

var checkout = saga.Saga[Order]{Name: "checkout", Steps: []saga.Step[Order]{
	saga.Start(Orders, Placed.PartitionKey, func(_ context.Context, o *saga.Instance[Order], e Placed) error {
		o.SetDeadline("answers", o.Time().Add(e.Patience))
		return nil
	}),
	saga.On(Payments, Paid.PartitionKey, func(ctx context.Context, o *saga.Instance[Order], _ Paid) error {
		o.State.Paid = true
		return complete(ctx, o)
	}),
	saga.On(Stock, Reserved.PartitionKey, func(ctx context.Context, o *saga.Instance[Order], _ Reserved) error {
		o.State.Reserved = true
		return complete(ctx, o)
	}),
	saga.On(Stock, SoldOut.PartitionKey, func(ctx context.Context, o *saga.Instance[Order], _ SoldOut) error {
		return cancel(ctx, o)
	}),
	saga.Ignore[Order, Invoiced](Payments),
	saga.OnDeadline("answers", cancel),
	// An answer may come after the order was cancelled.
	saga.AfterEnd(Payments, func(ctx context.Context, o *saga.Instance[Order], _ Paid) error {
		return o.Record(ctx, Decisions, Decided{o.ID(), "refund"})
	}),
	saga.AfterEnd(Stock, func(ctx context.Context, o *saga.Instance[Order], _ Reserved) error {
		return o.Record(ctx, Decisions, Decided{o.ID(), "release"})
	}),
}}

func complete(ctx context.Context, o *saga.Instance[Order]) error {
	if !o.State.Paid || !o.State.Reserved {
		return nil
	}
	o.Finish()
	return o.Record(ctx, Decisions, Decided{o.ID(), "ship"})
}

// cancel compensates what has happened so far.
func cancel(ctx context.Context, o *saga.Instance[Order]) error {
	events := []event.Event{Decided{o.ID(), "cancel"}}
	if o.State.Paid {
		events = append(events, Decided{o.ID(), "refund"})
	}
	if o.State.Reserved {
		events = append(events, Decided{o.ID(), "release"})
	}
	o.Finish()
	return o.Record(ctx, Decisions, events...)
}
