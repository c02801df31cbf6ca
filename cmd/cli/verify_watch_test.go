package cli

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/internal/events/eventid"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/verify"
)

const shopAndBilling = " --config shop.yaml --config billing.yaml"

func (r *runbook) exec(service, text string) {
	r.Helper()
	db, err := sql.Open("sqlite", r.path(service+".db")+"?_pragma=busy_timeout(60000)")
	r.must(err)
	defer db.Close()
	_, err = db.Exec(text)
	r.must(err)
}

func TestRepeatedComparisonsSeeALossAndItsRepair(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "no section")
	ctx, stop := context.WithCancel(t.Context())
	out, ended := new(await.Buffer), make(chan int, 1)
	go func() {
		ended <- run(ctx, r.args("metrics --listen 127.0.0.1:0 --verify-every 1s"+shopAndBilling), out, out)
	}()
	defer func() { stop(); <-ended }()
	address := regexp.MustCompile(`http://\S+/metrics`)
	await.That(t, "it serves", func() bool { return address.MatchString(out.String()) })
	awaitMissing := func(n string) {
		t.Helper()
		await.That(t, n+" missing", func() bool {
			_, text := fetch(t, address.FindString(out.String()), func(r *http.Request) { r.Close = true })
			return strings.Contains(text, `missing_events{group="billing",topic="orders"} `+n) && strings.Contains(text, `problem="missing"`) == (n != "0")
		})
	}
	awaitMissing("0")
	r.exec("billing", `DELETE FROM seambus_inbox WHERE partition_key = 'b'`)
	r.exec("billing", `UPDATE seambus_retentions SET began_at = 1`)
	awaitMissing("1")
	r.run("verify --repair --by ada --why test"+shopAndBilling, exitOK, "repaired 1")
	awaitMissing("0")
}

func TestVerifyListsRequestsAsNotChecked(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "no section")
	r.exec("billing", fmt.Sprintf(`INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at)
VALUES ('shipping', 'till', '%s', 'quotes', '', %d)`, eventid.NewDirect(), time.Now().UnixMicro()))
	r.run("verify"+shopAndBilling, exitOK, "not checked: quotes/shipping: rpc requests", "(1 handled)")
	r.run("metrics --verify-every 10m"+shopAndBilling, exitOK, "seambus_verify_unknown 0")
}

func TestVerifyLeavesOutRetiredGroupsAndNamesWhatWasSwept(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "no section")
	r.exec("billing", `INSERT INTO seambus_inbox (grp, source, event_id, topic, partition_key, handled_at) VALUES ('mail', 'till', '1', 'orders', '', 1)`)
	r.run("verify"+shopAndBilling, exitUnknown, "orders/mail")
	r.run("metrics --verify-every 10m --retired orders/mail"+shopAndBilling, exitOK, "seambus_verify_unknown 0")
	r.exec("shop", `UPDATE seambus_migrations SET applied_at = 1`)
	r.run("verify --retired orders/mail"+shopAndBilling, exitOK, "not checked: orders/billing: events from before")
}

func TestAnOverdueComparisonIsUnknown(t *testing.T) {
	t.Parallel()
	for found, want := range map[verify.Status]verify.Status{verify.Complete: verify.Unknown, verify.Missing: verify.Missing} {
		w := &verifyWatch{every: time.Minute}
		w.report.Store(&verify.Report{Status: found, At: time.Now().Add(-2 * verifyOverdue)})
		if _, certain := w.figures(); certain || w.last().Status != want {
			t.Errorf("certain is %v for %+v, want %s", certain, w.last(), want)
		}
	}
}

func TestVerifyPrintsItsProgressEveryFiveSeconds(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		progress := progressTo(&out)
		for done := range int64(12) {
			progress("orders", "billing", done, 12)
			await.Virtual(time.Second)
		}
		if want := "orders/billing: read 5 of 12 rows\norders/billing: read 10 of 12 rows\n"; out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	})
}
