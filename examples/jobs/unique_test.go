package main

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/seambus/seambus/bus/bustest"
)

func TestNightlyInvoicesStayOutOfTheOutboxOfUrgentMails(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		execute(t, k, `INSERT INTO customers VALUES ('acme', 0), ('bolt', 0)`)
		s := newService(k)
		s.Worker(k.Bus(), Remote{})
		k.Start()
		k.Record(Invoices, BillingDue{"2000-01"})
		<-time.After(time.Minute)
		k.Handled().Type("invoice.due").Want(2)
		var urgent int
		must(t, k.DB().QueryRow(`SELECT count(*) FROM seambus_outbox WHERE type = 'invoice.due'`).Scan(&urgent))
		if urgent != 0 {
			t.Errorf("the outbox default has %d invoices, want 0", urgent)
		}
	})
}

// The unique index would take 2026-1 and 2026-01 for two months.
func TestMonthHasOnlyOneSpelling(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		res := httptest.NewRecorder()
		newService(k).Web(k.Bus()).ServeHTTP(res, httptest.NewRequest(http.MethodPut, "/invoices/acme/2026-1", nil))
		if res.Code != http.StatusBadRequest {
			t.Errorf("status %d, want 400", res.Code)
		}
	})
}
