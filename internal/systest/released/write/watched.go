package main

import (
	"context"
	"errors"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/consume"
	"github.com/seambus/seambus/internal/db/dialect"
	"github.com/seambus/seambus/internal/store/inboxstore"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// fillWatched writes the copies for the watchers of service shop. Its group has copied a-1 and a-2.
var fillWatched = withService(
	(*service).runWatcher,
	func(s *service, ctx context.Context) error {
		return s.publish(ctx, notes.Plain, note("a", 1), note("a", 2))
	},
	(*service).runWatcher)

func (s *service) runWatcher(ctx context.Context) error {
	b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithSource("shop"))
	if err != nil {
		return err
	}
	bus.Watch(b, notes.Plain, func(context.Context, notes.Note) {})
	return s.consume(ctx, b, "shop-watch", notes.Plain)
}

// fillFailing writes the summary of a process of group billing, in which two events fail with one cause.
// The process also warns of the schema version of c-1, and has been silent for long.
// A process would remove its summary when it stops, so this function writes one that expires much later.
var fillFailing = withService(func(s *service, ctx context.Context) error {
	b, err := bus.New(s.log, bus.WithInbox(s.in))
	if err != nil {
		return err
	}
	handleNotes(b, notes.Plain, "billing")
	kind, err := dialect.For(s.db)
	if err := errors.Join(err, s.consume(ctx, b, "billing", notes.Plain)); err != nil {
		return err
	}
	state := consume.Snapshot{Renewed: true, Member: consume.Member{Host: "host/1"}}
	for _, id := range []string{"a-1", "b-1"} {
		state.Failing = append(state.Failing, consume.Failing{
			Example: consume.Example{ID: id, Error: "the bank is closed"},
			Type:    "note", Class: event.ClassTransient, Repeated: true, First: notes.Past, Last: notes.Past.Add(time.Minute),
		})
	}
	_, err = inboxstore.NewSummaries(s.db, kind).Report(ctx, inboxstore.Subscription{Group: "billing", Topic: notes.Plain.Name()}, "process", &state, false)
	if err == nil {
		_, err = s.db.ExecContext(ctx, `UPDATE seambus_rates SET shares = replace(replace(shares, '"until":"2', '"until":"3'), '"at":"2', '"at":"1')`)
	}
	return err
})
