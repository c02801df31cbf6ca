package main

import (
	"context"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/event"
)

// MailDue asks for one mail.
type MailDue struct{ To, Subject string }

func (MailDue) EventType() string      { return "mail.due" }
func (e MailDue) PartitionKey() string { return e.To }

var (
	UrgentMails = event.NewTopic("urgent-mails", MailDue{})
	BulkMails   = event.NewTopic("bulk-mails", MailDue{})
)

func RegisterMailer(b *bus.Bus, send func(context.Context, MailDue) (struct{}, error)) {
	bus.Subscribe(b, UrgentMails, "mailer", bus.Call(send, nil), bus.WithConcurrency(16))
	bus.Subscribe(b, BulkMails, "mailer", bus.Call(send, nil), bus.WithConcurrency(4))
}
