package console_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seambus/seambus/console"
	"github.com/seambus/seambus/verify"
)

func TestMissingEventsMakeTheOverviewRed(t *testing.T) {
	t.Parallel()
	var latest atomic.Pointer[verify.Report]
	s := newSite(t, console.WithVerification(latest.Load))
	s.has(s.get(http.StatusOK, "verify"), "is still running")
	s.has(s.get(http.StatusOK, "./"), "cannot tell")
	latest.Store(&verify.Report{Status: verify.Missing, Groups: []verify.Group{
		{Topic: "orders", Group: "shipping", Status: verify.Missing, KeptFrom: time.Now(), Missing: 205, MissingEvents: []verify.Event{{ID: "<b>"}}},
	}})
	s.has(s.get(http.StatusOK, "./"), "Status: critical", "Events are missing from")
	s.has(s.get(http.StatusOK, "verify"), "205 missing", `"state">events missing`, "0 dead letters", "Not checked", "&lt;b&gt;")
}

func TestOverviewSaysThatLossesWereNotChecked(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.has(s.get(http.StatusOK, "./"), "Losses were not checked")
}
