package main

import (
	"context"
	"errors"
	"iter"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// fillOperations writes what groups and operators store beside events. Group search has a rate
// limit, a finished backfill of a snapshot, an event that waits for a retry, and a
// repair that it has yet to handle. Group mail has ignored one event, and has a retention.
var fillOperations = withService((*service).backfillSnapshot, (*service).delayAndIgnore, (*service).repair)

func (s *service) search() (*bus.Bus, error) {
	b, err := bus.New(s.log, bus.WithInbox(s.in))
	if err == nil {
		handleNotes(b, notes.Plain, "search", bus.WithRateLimit(1000))
	}
	return b, err
}

// history has one event of a source other than the outbox.
func history(e event.Event) inbox.History {
	return inbox.HistoryOf(notes.Plain, "archive", func(_ context.Context, after string) iter.Seq2[event.Event, error] {
		return func(yield func(event.Event, error) bool) {
			if after == "" {
				yield(e, nil)
			}
		}
	})
}

func (s *service) backfillSnapshot(ctx context.Context) error {
	b, err := s.search()
	if err != nil {
		return err
	}
	snapshot := history(notes.Revision(note("snapshot", 5)))
	return during(ctx, b.Run, func() (bool, error) {
		status, began, err := s.in.BackfillStatus(ctx, "search", "plain")
		if began || err != nil {
			return status.Waiting == 0, err
		}
		_, err = s.in.Backfill(ctx, inbox.Backfill{Group: "search", Topic: "plain", History: snapshot})
		return false, err
	})
}

func (s *service) delayAndIgnore(ctx context.Context) error {
	err := s.publish(ctx, notes.Plain, note("waiting", 1), note("waiting", 2), notes.Revision(note("ignored", 1)))
	if err != nil {
		return err
	}
	search, err := s.search()
	if err != nil {
		return err
	}
	mail, err := bus.New(s.log, bus.WithInbox(s.in))
	if err != nil {
		return err
	}
	bus.Subscribe(mail, notes.Plain, "mail",
		bus.On(func(context.Context, notes.Note) error { return nil }), bus.Ignore[notes.Revision]())
	return errors.Join(s.consume(ctx, search, "search", notes.Plain), s.consume(ctx, mail, "mail", notes.Plain))
}

func (s *service) repair(ctx context.Context) error {
	return s.in.Repair(ctx, "search", "plain", history(note("missed", 1)), "bob", "the database was restored")
}
