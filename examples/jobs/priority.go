package main

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
)

var (
	UrgentMails = event.NewTopic("urgent-mails", MailDue{})
	BulkMails   = event.NewTopic("bulk-mails", MailDue{})
)

// MailDue asks for one mail. Only a bulk mail has a Batch.
type MailDue struct{ To, Subject, Batch string }

func (MailDue) EventType() string      { return "mail.due" }
func (e MailDue) PartitionKey() string { return e.To }

func (s Service) registerMailer(b *bus.Bus, send func(context.Context, MailDue) (string, error)) {
	bus.Subscribe(b, UrgentMails, "mailer", bus.Call(send, nil), bus.WithConcurrency(16))
	bus.Subscribe(b, BulkMails, "mailer", bus.Call(send, s.countMail), bus.WithConcurrency(4))
}

// SendNewsletter records its mails in the outbox for bulk work, as one batch. It needs fanin.go,
// and the type Service of main.go.
func (s Service) SendNewsletter(ctx context.Context, tx *sql.Tx, id string, readers []string) error {
	isNew, err := FanIn{s.Outbox}.Begin(ctx, tx, id, len(readers), time.Now().Add(12*time.Hour))
	if err != nil || !isNew {
		return err // nil for a repeated request
	}
	var mails []event.Event
	for _, to := range readers {
		mails = append(mails, MailDue{To: to, Subject: "news", Batch: id})
	}
	return s.Bulk.Record(ctx, tx, BulkMails, mails...)
}

func (s Service) countMail(ctx context.Context, e MailDue, _ string) error {
	return FanIn{s.Outbox}.PartDone(ctx, e.Batch)
}

func (s Service) tellEditor(ctx context.Context, e BatchEnded) error {
	mail := MailDue{To: "editor", Subject: fmt.Sprintf("newsletter %s: %d missing", e.Batch, e.Missing)}
	return s.Outbox.Record(ctx, inbox.Tx(ctx), UrgentMails, mail)
}
