package main

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
	"github.com/seambus/seambus/outbox"
)

// A relay reads only 20 rows ahead here, so that 200 mails are a backlog in their outbox too.
func TestUrgentMailDoesNotWaitForABacklogOfBulkMails(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		s := newService(k)
		s.registerMailer(k.Bus(), func(context.Context, MailDue) (string, error) {
			<-time.After(time.Second)
			return "", nil
		})
		var readers []string
		for n := range 200 {
			readers = append(readers, fmt.Sprint(n))
		}
		inTx(k, func(ctx context.Context, tx *sql.Tx) error { return s.SendNewsletter(ctx, tx, "1", readers) })
		k.Start()
		<-time.After(10 * time.Second)
		k.Record(UrgentMails, MailDue{To: "199", Subject: "your password"}) // this key has a bulk mail too
		<-time.After(1500 * time.Millisecond)
		k.Handled().Topic("urgent-mails").Want(1)
		k.Handled().Topic("bulk-mails").Want(44) // four in each second
		<-time.After(time.Minute)
		k.Handled().Want(201)
	}, bustest.WithOutbox(outbox.WithInFlight(20)))
}

// A relay lets other topics pass a slow one, but only while some of its rows leave.
func TestUrgentMailDoesNotWaitWhileBulkMailsFillTheirRelay(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		s := newService(k)
		s.registerMailer(k.Bus(), func(_ context.Context, e MailDue) (string, error) {
			if e.Batch != "" {
				<-time.After(20 * time.Second)
			}
			return "", nil
		})
		inTx(k, func(ctx context.Context, tx *sql.Tx) error {
			return s.SendNewsletter(ctx, tx, "1", []string{"ann", "bob", "cem"})
		})
		k.Start()
		<-time.After(time.Second)
		k.Record(UrgentMails, MailDue{To: "ann", Subject: "your password"})
		<-time.After(time.Second)
		k.Handled().Topic("urgent-mails").Want(1)
		<-time.After(time.Minute)
		k.Handled().Topic("bulk-mails").Want(3)
	}, bustest.WithOutbox(outbox.WithInFlight(2)))
}

// URL.Query drops what it cannot parse, and all of a query with more than 10,000 values.
func TestNewsletterIsRefusedIfReadersWouldBeLost(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		res := httptest.NewRecorder()
		newService(k).Web(k.Bus()).ServeHTTP(res, httptest.NewRequest(http.MethodPost, "/newsletters/1?to=ann&to=bob;cem", nil))
		if res.Code != http.StatusBadRequest {
			t.Errorf("status %d, want 400", res.Code)
		}
	})
}

func newService(k *bustest.Kit) Service {
	return Service{DB: k.DB(), Outbox: k.Outbox(), Bulk: k.Stack().Outbox("bulk")}
}
