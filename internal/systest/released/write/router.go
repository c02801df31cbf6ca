package main

import (
	"context"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// fillRouter writes what a plain Watermill router with the group kitchen stores. Its handler cook
// uses that group, and bill has one of its own.
//
//	a-1  was handled before the handlers had groups, so its id counts for both
//	a-2  was handled by both, but the message that bill has returned is not published
//	a-3  is pending in the outbox, with the header of package cqrs
var fillRouter = withService((*service).handleBeforeGroups, (*service).routeToBoth)

func (s *service) handleBeforeGroups(ctx context.Context) error {
	env, err := notes.Shared.Encode(ctx, note("a", 1))
	if err != nil {
		return err
	}
	env.Source = "shared"
	msg := env.Message()
	msg.SetContext(ctx)
	_, err = s.in.MiddlewareAs("shared", "kitchen")(returnNothing)(msg)
	return err
}

func (s *service) routeToBoth(ctx context.Context) error {
	bill := func(msg *message.Message) ([]*message.Message, error) {
		return []*message.Message{notes.Receipt(msg.UUID)}, nil
	}
	return errors.Join(
		s.publish(ctx, notes.Shared, note("a", 2)),
		s.routeUntil(ctx, "cook", returnNothing, `seambus_inbox WHERE event_id = 'a-2'`),
		s.routeUntil(ctx, "bill", bill, `seambus_inbox WHERE returned IS NOT NULL`),
		s.record(ctx, notes.Shared, note("a", 3)))
}

// routeUntil runs a router with one handler until the database has the rows.
func (s *service) routeUntil(ctx context.Context, name string, handle message.HandlerFunc, rows string) error {
	r, err := message.NewRouter(message.RouterConfig{}, nil)
	if err != nil {
		return err
	}
	r.AddMiddleware(s.in.Middleware("kitchen"))
	if err := notes.AddHandler(r, s.log, name, unreachable{}, handle); err != nil {
		return err
	}
	return during(ctx, r.Run, func() (bool, error) { return s.has(ctx, rows) })
}

func returnNothing(*message.Message) ([]*message.Message, error) { return nil, nil }

// unreachable is a publisher that always fails.
type unreachable struct{}

func (unreachable) Publish(string, ...*message.Message) error {
	return errors.New("connection refused")
}

func (unreachable) Close() error { return nil }
