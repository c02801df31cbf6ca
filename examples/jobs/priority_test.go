package main

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/event"
)

func TestUrgentMailDoesNotWaitForABacklogOfBulkMails(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		RegisterMailer(k.Bus(), func(context.Context, MailDue) (struct{}, error) {
			<-time.After(time.Second)
			return struct{}{}, nil
		})
		k.Start()
		var newsletter []event.Event
		for n := range 200 {
			newsletter = append(newsletter, MailDue{To: fmt.Sprint(n), Subject: "news"})
		}
		k.Record(BulkMails, newsletter...)
		<-time.After(10 * time.Second)
		k.Record(UrgentMails, MailDue{To: "199", Subject: "your password"}) // this key has a bulk mail too
		<-time.After(1500 * time.Millisecond)
		k.Handled().Topic("urgent-mails").Want(1)
		k.Handled().Topic("bulk-mails").Want(44) // four in each second
		k.Settle()
		k.Handled().Want(201)
	})
}
