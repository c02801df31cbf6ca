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
		s := newService(t, k)
		s.Worker(k.Bus(), Remote{})
		k.Start()
		k.Run(s.Bulk.Run)
		k.Record(Invoices, BillingDue{"2000-01"})
		<-time.After(time.Minute)
		k.Handled().Type("invoice.due").Want(2)
		k.Recorded().Type("invoice.due").Want(0)
	})
}

// The unique index would take 2026-1 and 2026-01 for two months.
func TestMonthHasOnlyOneSpelling(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, k *bustest.Kit) {
		res := httptest.NewRecorder()
		newService(t, k).Web(k.Bus()).ServeHTTP(res, httptest.NewRequest(http.MethodPut, "/invoices/acme/2026-1", nil))
		if res.Code != http.StatusBadRequest {
			t.Errorf("status %d, want 400", res.Code)
		}
	})
}
