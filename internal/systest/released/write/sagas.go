package main

import (
	"context"
	"errors"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/saga"
)

// fillSagas writes instances of [notes.Checkout]. No relay runs, so no deadline fires.
//
//	open, due  have started, and their deadlines are scheduled
//	overdue    has started, and its deadline is pending in the outbox
//	early      has an encrypted payment, and has not started
//	done       has finished, and has noted a second start
var fillSagas = withService(
	sagaStep(notes.Checkout, notes.Carts, note("open", 1), note("due", 1), note("overdue", 1), note("done", 1)),
	sagaStep(notes.Checkout, notes.Payments, secret("early", 2), secret("done", 2)),
	sagaStep(notes.Checkout, notes.Carts, note("done", 3)))

// fillReminders writes instances of [notes.Reminder], whose mails have derived ids.
//
//	once   has started, and so has recorded its mails once
//	twice  has recorded the same mails in a second step
//	early  has an event and an expiry, and has not started
var fillReminders = withService(
	sagaStep(notes.Reminder, notes.Carts, note("once", 1), note("twice", 1)),
	sagaStep(notes.Reminder, notes.Plain, note("twice", 2), note("early", 2)))

// sagaStep lets a saga handle events.
func sagaStep(of saga.Saga[notes.Order], topic *event.Topic, events ...event.Event) func(*service, context.Context) error {
	return func(s *service, ctx context.Context) error {
		b, err := bus.New(s.log, bus.WithInbox(s.in))
		if err != nil {
			return err
		}
		if err := errors.Join(of.Register(b, s.box), b.Publish(ctx, topic, events...)); err != nil {
			return err
		}
		return s.consume(ctx, b, of.Name, topic)
	}
}
