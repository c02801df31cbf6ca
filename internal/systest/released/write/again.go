package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
	"github.com/seambus/seambus/middleware"
	"github.com/seambus/seambus/verify"
)

// fillAgain writes two orders to handle a-1 and a-2 again. That for group crm is complete, and that
// for group search was interrupted. In group billing a-1 waits as long as the retry policy says.
// That group has also stored the name of its service. No group has read a-3.
var fillAgain = withService((*service).handleOnce, (*service).failOnce, (*service).orderAgain)

func (s *service) handleOnce(ctx context.Context) error {
	if err := s.publish(ctx, notes.Plain, note("a", 1), note("a", 2)); err != nil {
		return err
	}
	search, err := s.search()
	if err != nil {
		return err
	}
	return errors.Join(s.consume(ctx, search, "search", notes.Plain), s.runCRM(ctx, notes.Plain))
}

func (s *service) failOnce(ctx context.Context) error {
	hourly := middleware.RetryPolicy{MaxAttempts: 3, InitialDelay: time.Hour, MaxDelay: time.Hour}
	b, err := bus.New(s.log, bus.WithInbox(s.in), bus.WithRetry(hourly), bus.WithSource("/accounts"))
	if err != nil {
		return err
	}
	bus.Subscribe(b, notes.Plain, "billing", bus.Ignore[notes.Revision](),
		bus.On(func(context.Context, notes.Note) error { return errors.New("no such account") }))
	return s.consume(ctx, b, "billing", notes.Plain)
}

func (s *service) orderAgain(ctx context.Context) error {
	op, err := s.box.Operator()
	if err != nil {
		return err
	}
	const why = "a bug has damaged the data"
	if _, err := s.in.HandleAgain(ctx, "crm", "plain", op.History("plain", time.Time{}), "ann", why); err != nil {
		return err
	}
	interrupted := errors.New("interrupted")
	broken := func(context.Context, string, func(*message.Message, string) error) error { return interrupted }
	if _, err := s.in.HandleAgain(ctx, "search", "plain", broken, "ann", why); !errors.Is(err, interrupted) {
		return errors.Join(errors.New("the order was not interrupted"), err)
	}
	return s.publish(ctx, notes.Plain, note("a", 3))
}

// fillReused writes three ids that group crm has applied, and that a restored producer has given
// again. The group has dropped the second event of each.
//
//	repaired  has other content, and a repair has stored it as stale
//	dropped   has other content, and came after the repair
//	copy      has the same content
var fillReused = withService((*service).publishAndLose, (*service).repairReused, (*service).reuseAgain)

// publishAndLose leaves no row in the outbox, like a restore of the producer's database.
func (s *service) publishAndLose(ctx context.Context) error {
	publisher, err := bus.New(s.log)
	if err != nil {
		return err
	}
	err = publisher.Publish(ctx, notes.Plain, secret("repaired", 1), secret("dropped", 1), note("copy", 1))
	return errors.Join(err, s.runCRM(ctx, notes.Plain))
}

func (s *service) repairReused(ctx context.Context) error {
	if err := errors.Join(s.publish(ctx, notes.Plain, note("repaired", 1)), s.runCRM(ctx, notes.Plain)); err != nil {
		return err
	}
	shop := verify.Service{Name: "shop", Outboxes: []verify.Outbox{{DB: s.db}}, Inbox: s.db, Transport: s.log}
	report, err := verify.Repair(ctx, []verify.Service{shop}, verify.Options{Until: notes.Future},
		verify.Order{By: "bob", Why: "the database was restored"})
	if err == nil && (len(report.Groups) != 1 || report.Groups[0].Reused != 1) {
		err = fmt.Errorf("the repair has not found the reused id: %+v", report)
	}
	return err
}

func (s *service) reuseAgain(ctx context.Context) error {
	return errors.Join(s.publish(ctx, notes.Plain, note("dropped", 1), note("copy", 1)), s.runCRM(ctx, notes.Plain))
}
