package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/private"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
	"github.com/seambus/seambus/transport/sqllog"
)

// fillShop writes a service with three groups. Group ledger has no inbox, group mail is paused, and
// group search is in a backfill.
var fillShop = withService((*service).publishPast, (*service).interruptBackfill, (*service).handleLive,
	(*service).operate, (*service).schedule)

// publishPast publishes events to another broker, so that only a backfill can deliver them.
func (s *service) publishPast(ctx context.Context) error {
	box, err := newOutbox(s.db, picky{Transport: memory.New()})
	if err != nil {
		return err
	}
	err = box.InTx(ctx, func(tx *sql.Tx) error {
		sameID := event.NewTopic("returns", Step{})
		return errors.Join(box.Record(ctx, tx, orders, steps("past", 1, 2, 3, 4)...), box.Record(ctx, tx, sameID, Step{"past", 1}))
	})
	if err != nil {
		return err
	}
	return during(ctx, box.Run, func() (bool, error) {
		depth, err := box.Depth(ctx)
		return depth == outbox.Depth{}, err
	})
}

// interruptBackfill leaves a backfill that has read two of the four past events.
func (s *service) interruptBackfill(ctx context.Context) error {
	op, err := s.box.Operator()
	if err != nil {
		return err
	}
	b, err := s.bus("search", bus.WithInbox(s.in))
	if err != nil {
		return err
	}
	interrupted := errors.New("interrupted")
	history := func(ctx context.Context, after string, add func(*message.Message, string) error) error {
		return op.History("orders", time.Time{})(ctx, after, func(msg *message.Message, position string) error {
			if msg.UUID == "past-3" {
				return interrupted
			}
			return add(msg, position)
		})
	}
	return during(ctx, b.Run, func() (bool, error) {
		status, began, err := s.in.BackfillStatus(ctx, "search", "orders")
		if began || err != nil {
			return status.Waiting == 0, err
		}
		// At this rate each event is parked in its own transaction.
		_, err = s.in.Backfill(ctx, inbox.Backfill{Group: "search", Topic: "orders", History: history, Rate: 4})
		if errors.Is(err, interrupted) {
			err = nil
		}
		return false, err
	})
}

// handleLive lets each group read the log to its end, and then appends more events.
func (s *service) handleLive(ctx context.Context) error {
	publisher, err := bus.New(s.log)
	if err != nil {
		return err
	}
	if err := publisher.Publish(ctx, orders, Step{"a", 1}, Step{"a", 2}, Step{"b", 1}, Step{"dead", 1}, Step{"past", 5}); err != nil {
		return err
	}
	err = errors.Join(s.readLog(ctx, "ledger"), s.readLog(ctx, "mail", bus.WithInbox(s.in)),
		s.readLog(ctx, "search", bus.WithInbox(s.in)))
	return errors.Join(err, publisher.Publish(ctx, orders, Step{"a", 3}, Step{"b", 2}))
}

func (s *service) readLog(ctx context.Context, group string, opts ...bus.Option) error {
	b, err := s.bus(group, opts...)
	if err != nil {
		return err
	}
	return during(ctx, b.Run, func() (bool, error) {
		groups, err := private.Of((*sqllog.Transport)(nil)).Groups(ctx, s.db)
		for _, g := range groups {
			if g.Name == group {
				return g.Members > 0 && g.Lag == 0, nil
			}
		}
		return false, err
	})
}

func (s *service) bus(group string, opts ...bus.Option) (*bus.Bus, error) {
	b, err := bus.New(s.log, opts...)
	if err != nil {
		return nil, err
	}
	bus.Handle(b, orders, group, func(_ context.Context, e Step) error {
		if group == "mail" && e.Key == "dead" {
			return bus.Permanent(fmt.Errorf("no address in step %d", e.N))
		}
		return nil
	})
	return b, nil
}

// operate writes a note and a pause, and counts an attempt as a process does before it crashes.
func (s *service) operate(ctx context.Context) error {
	causes, err := s.in.Causes(ctx, "", time.Time{}, 10)
	if err != nil || len(causes) != 1 {
		return errors.Join(err, fmt.Errorf("%d causes, want 1", len(causes)))
	}
	noteErr := s.in.NoteCause(ctx, causes[0].ID, inbox.CauseNote{By: "ann", Text: "I am on it", Link: "https://tickets.example/7"})
	_, pauseErr := s.in.Pause(ctx, inbox.Pause{Group: "mail", Topic: "orders", By: "bob", Why: "the mail server moves"})
	_, err = s.in.Attempts().Begin(ctx, middleware.Key{Group: "mail", Topic: "orders", Source: "orders", ID: "crash-1"})
	return errors.Join(noteErr, pauseErr, err)
}

// schedule records events that are due when a test reads them, and others that are not.
func (s *service) schedule(ctx context.Context) error {
	later := time.Date(2999, 1, 2, 3, 4, 5, 0, time.UTC)
	return s.box.InTx(ctx, func(tx *sql.Tx) error {
		return errors.Join(
			s.box.RecordAt(ctx, tx, orders, time.Now().Add(5*time.Second), Step{"due", 1}, Step{"due", 2}, Step{"cancelled", 1}),
			s.box.RecordAt(ctx, tx, orders, later, Step{"cancelled", 2}, Step{"cancelled", 3}, Step{"later", 1}))
	})
}
