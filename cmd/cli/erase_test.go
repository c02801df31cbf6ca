package cli

import (
	"database/sql"
	"testing"

	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

func (r *runbook) open(name string) *sql.DB {
	return dialecttest.Database{Driver: "sqlite", DSN: r.path(name+".db") + "?_pragma=busy_timeout(60000)"}.Open(r)
}

func TestEraseKeepsUnhandledEventsUntilTheOperatorSaysSo(t *testing.T) {
	t.Parallel()
	const both, signed, marker = " --config shop.yaml --config billing.yaml", " --by ada --why request", "ElmStreetSeventeen"
	r := newRunbook(t, "no section")
	r.publish("a2" + marker)
	r.run("erase", exitUsage, "--config FILE", "--key or --id", "--by and --why")
	r.run("erase --key="+both+signed, exitUsage, "is empty")
	r.run("erase --id none"+both+signed, exitNoRow, "no record")
	r.run("erase --key b --dry-run --config shop.yaml", exitUnknown, `group "billing" reads topic "orders"`)
	r.run("erase --key a --dry-run"+both, exitBroken, "1 to erase, 1 to keep", "group billing: no record (unhandled)")
	r.run("erase --key a"+both+signed, exitBroken, "1 erased, 1 kept", "--unhandled", "the sql transport")
	r.run("erase --key a --unhandled --json"+both+signed, exitOK, `"complete": true`)
	for _, name := range []string{"shop", "log", "billing"} {
		if found := dialecttest.Search(t, r.open(name), marker); found != nil {
			t.Errorf("%s has the data in %q", name, found)
		}
	}
	r.run("trace --key a"+both, exitOK, "erased", "by ada: request")
	r.publish("a3")
	r.consume("a1 a3 b1")
	r.run("verify"+both, exitOK, "complete")
}

// No table knows a group that has never run. Only its file does.
func TestEraseKeepsAnEventForAGroupThatHasNeverRun(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "no section")
	r.configure("billing", "subscriptions: {orders/billing: {}, orders/audit: {}}")
	r.run("erase --key a --by ada --why request --config shop.yaml --config billing.yaml", exitBroken, "0 erased, 1 kept", "group audit: no record (unhandled)")
}

func TestTraceShowsSagaInstances(t *testing.T) {
	t.Parallel()
	const billing = " --config billing.yaml"
	r := newRunbook(t, "no section")
	r.run("trace --sagas"+billing, exitOK, "No saga instance")
	_, err := r.open("billing").Exec(`INSERT INTO seambus_sagas (id, saga, status, state, details, created_at, updated_at, due_at)
VALUES ('order-7', 'checkout', 'open', '{"paid":true}', '{"deadlines":{"stock":{"at":"2031-01-02T03:04:05Z"}}}', 1, 1, 1)`)
	r.must(err)
	r.run("trace --sagas"+billing, exitOK, "order-7", "stock")
	r.run("trace --key order-7"+billing, exitOK, "saga checkout, instance order-7: open", "overdue since", "2031-01-02T03:04:05Z", `{"paid":true}`)
	r.run("trace --sagas --key order-7 --json"+billing, exitOK, `"paid": true`)
	r.run("trace --sagas --key order-8"+billing, exitNoRow, "order-8")
	r.run("trace --sagas order-7"+billing, exitUsage, "--key")
}
