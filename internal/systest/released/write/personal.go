package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/erase"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/systest/released/write/notes"
)

// fillEncrypted writes ciphertexts into each table that has payloads. The keys are named after
// the state of their events. An operator has ordered to apply the stale event of "applying".
var fillEncrypted = withService((*service).parkEncrypted, (*service).leaveEncrypted)

func (s *service) parkEncrypted(ctx context.Context) error {
	revision := func(key string, n int) notes.Revision { return notes.Revision(secret(key, n)) }
	err := s.publish(ctx, notes.Encrypted, secret("dead", 1), secret("dead", 2),
		revision("stale", 2), revision("stale", 1), revision("applying", 2), revision("applying", 1))
	if err != nil {
		return err
	}
	if err := s.runCRM(ctx, notes.Encrypted, bus.WithOnDead(bus.HoldKey)); err != nil {
		return err
	}
	_, err = s.in.Redrive(ctx, inbox.Order{Filter: inbox.Filter{Key: "applying"}, Stale: true, By: "ann", Why: "it has the address"})
	return err
}

func (s *service) runCRM(ctx context.Context, topic *event.Topic, opts ...bus.SubscribeOption) error {
	b, err := bus.New(s.log, bus.WithInbox(s.in))
	if err != nil {
		return err
	}
	handleNotes(b, topic, "crm", opts...)
	return s.consume(ctx, b, "crm", topic)
}

func (s *service) leaveEncrypted(ctx context.Context) error {
	if err := s.publish(ctx, notes.Encrypted, secret("unread", 1)); err != nil {
		return err
	}
	return s.box.InTx(ctx, func(tx *sql.Tx) error {
		return errors.Join(
			s.box.Record(ctx, tx, notes.Encrypted, secret("pending", 1)),
			s.box.RecordAt(ctx, tx, notes.Encrypted, notes.Future, secret("scheduled", 1)))
	})
}

// fillErased writes and erases six events of the key "erased". They were handled, dead, held,
// unread, pending and scheduled. The events of the key "kept" stay: one is handled, one unread.
var fillErased = withService((*service).spreadSecrets, (*service).eraseSecrets)

func (s *service) spreadSecrets(ctx context.Context) error {
	err := s.publish(ctx, notes.Plain, secret("erased", 1), secret("erased", 2), secret("erased", 3), note("kept", 1))
	if err != nil {
		return err
	}
	if err := s.runCRM(ctx, notes.Plain, bus.WithOnDead(bus.HoldKey)); err != nil {
		return err
	}
	if err := s.publish(ctx, notes.Plain, secret("erased", 4), note("kept", 2)); err != nil {
		return err
	}
	return s.box.InTx(ctx, func(tx *sql.Tx) error {
		return errors.Join(
			s.box.Record(ctx, tx, notes.Plain, secret("erased", 5)),
			s.box.RecordAt(ctx, tx, notes.Plain, notes.Future, secret("erased", 6)))
	})
}

func (s *service) eraseSecrets(ctx context.Context) error {
	tables := []erase.Tables{{DB: s.db}}
	report, err := erase.Events(ctx, []erase.Service{{Outboxes: tables, Logs: tables, Inbox: s.db}},
		erase.Order{Keys: []string{"erased"}, Unhandled: true, By: "ann", Why: "a request"})
	if err == nil && (!report.Complete || len(report.Items) != 6) {
		err = fmt.Errorf("the erasure is not complete: %+v", report)
	}
	return err
}
