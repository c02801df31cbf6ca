package main

import (
	"context"
	"errors"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// fillFollowUps writes the follow-up events of [notes.AddReporter], two for each key. The keys are
// named after the state of their follow-up events.
//
//	handled    group archive has handled them
//	published  they are in the log, and group archive has not read them
//	pending    they are in the outbox
var fillFollowUps = withService(
	followUp("handled"), (*service).relay, (*service).runArchive,
	followUp("published"), (*service).relay,
	followUp("pending"))

func followUp(key string) func(*service, context.Context) error {
	return func(s *service, ctx context.Context) error {
		b, err := bus.New(s.log, bus.WithInbox(s.in))
		if err != nil {
			return err
		}
		notes.AddReporter(b, s.box)
		return errors.Join(s.publish(ctx, notes.Plain, note(key, 1)), s.consume(ctx, b, "reporter", notes.Plain))
	}
}

// fillSchedules writes schedules of [notes.AddSchedule], which began on day 1. Group archive has handled
// their events of day 2. The schedules are named after the state of their run of day 3.
//
//	published  its event is in the log, and group archive has not read it
//	pending    its event is in the outbox
//	due        it has no event yet
var fillSchedules = withService(
	runSchedules(1, "published", "pending", "due"),
	runSchedules(2, "published", "pending", "due"), (*service).relay, (*service).runArchive,
	runSchedules(3, "published"), (*service).relay,
	runSchedules(3, "pending"))

// runSchedules uses an outbox of its own, so that the service's relay does not run the schedules.
func runSchedules(day int, names ...string) func(*service, context.Context) error {
	return func(s *service, ctx context.Context) error {
		box, err := newOutbox(s.db, s.log)
		if err != nil {
			return err
		}
		for _, name := range names {
			notes.AddSchedule(box, name)
		}
		return notes.RunSchedules(ctx, box, day)
	}
}

func (s *service) runArchive(ctx context.Context) error {
	b, err := bus.New(s.log, bus.WithInbox(s.in))
	if err != nil {
		return err
	}
	bus.Handle(b, notes.Reports, "archive", func(context.Context, notes.Report) error { return nil })
	return s.consume(ctx, b, "archive", notes.Reports)
}
