package main

import (
	"context"
	"errors"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// fillBeginning writes the groups crm and search, which began with new events. Both have left out
// a-1, have handled a-2, and have not read a-3.
var fillBeginning = withService(func(s *service, ctx context.Context) error {
	return errors.Join(
		s.publish(ctx, notes.Plain, note("a", 1)), s.runNewGroups(ctx),
		s.publish(ctx, notes.Plain, note("a", 2)), s.runNewGroups(ctx),
		s.publish(ctx, notes.Plain, note("a", 3)))
})

func (s *service) runNewGroups(ctx context.Context) error {
	for _, group := range []string{"crm", "search"} {
		b, err := bus.New(s.log, bus.WithInbox(s.in))
		if err != nil {
			return err
		}
		handleNotes(b, notes.Plain, group, bus.WithBeginning(bus.BeginWithNew))
		if err := s.consume(ctx, b, group, notes.Plain); err != nil {
			return err
		}
	}
	return nil
}
