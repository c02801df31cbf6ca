package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const (
	repairBilling = "verify --group billing --json --repair --by ada --why test"
	passItsFile   = "also pass the config file of each service that has run the group"
	tenureEntries = `SELECT coalesce(group_concat(action, ' ' ORDER BY seq), '') FROM seambus_audit WHERE who = 'seambus' AND event_id = ''`
)

// runGroup starts a process of a service that runs the group billing, or one that has retired it.
func (r *runbook) runGroup(service string, runs bool) {
	if runs {
		r.configure(service, "subscriptions: {orders/billing: {begin_with: oldest}}", "retired:")
	} else {
		r.configure(service, "subscriptions:", "retired: [orders/billing]")
	}
	r.start(service)
	await.Virtual(time.Minute)
}

// handOver retires the group billing in a rolling deployment, and starts it in another service, if any.
func (r *runbook) handOver(from, to string) {
	r.runGroup(from, false)
	r.stop(from)
	await.Virtual(time.Minute)
	if to != "" {
		r.takeOver(to)
	}
}

func (r *runbook) takeOver(service string) {
	r.runGroup(service, true)
	if len(r.running[service]) > 1 {
		r.stop(service)
	}
}

// handle publishes one event, and waits until a service has handled it.
func (r *runbook) handle(service, name string) {
	r.Helper()
	r.publish(name)
	r.awaitRow(service, `SELECT count(*) FROM effects WHERE name = '`+name+`'`, "1")
	await.Virtual(time.Minute)
}

// lose removes all that a service has of these keys, as a restore would.
func (r *runbook) lose(service, keys string) {
	for key := range strings.FieldsSeq(keys) {
		r.exec(service, strings.ReplaceAll(`DELETE FROM seambus_inbox WHERE partition_key = '@';
DELETE FROM seambus_versions WHERE partition_key = '@'; DELETE FROM effects WHERE name LIKE '@%'`, "@", key))
	}
}

// withGroupInBilling runs steps after billing has handled a1 and b1.
func withGroupInBilling(t *testing.T, steps func(*runbook)) {
	t.Helper()
	inBubble(t, func(r *runbook) {
		r.start("shop")
		r.takeOver("billing")
		r.handle("billing", "a1")
		r.handle("billing", "b1")
		r.addMailer()
		steps(r)
	})
}

func TestRepairAfterAMoveBackRepeatsNothing(t *testing.T) {
	withGroupInBilling(t, func(r *runbook) {
		r.handOver("billing", "mailer")
		r.handle("mailer", "c1")
		r.handle("mailer", "d1")
		r.handOver("mailer", "billing")
		r.handle("billing", "e1")
		r.run(repairBilling+shopAndBilling, exitUnknown, passItsFile, `"unknown": 2`, `"missing": 0`, `"repaired": 0`)
		r.run(repairBilling+withMailer, exitOK, `"status": "complete"`, `"applied": 5`)

		// Losses before and after the move need no other file.
		r.lose("billing", "b e")
		r.run(repairBilling+shopAndBilling, exitUnknown, `"unknown": 2`, `"repaired": 2`)
		r.consume("a1 b1 e1")

		// The other inbox explains one absent ID. The other event is lost.
		r.run("inbox forget --config mailer.yaml --group billing --key c --by ada --why test", exitOK)
		r.lose("mailer", "d")
		r.run(repairBilling+withMailer, exitUnknown, "an operator has deleted IDs", `"repaired": 1`)
		r.consume("a1 b1 d1 e1")
	})
}

func TestRepairLeavesTheBacklogOfARetiredGroupToItsNextService(t *testing.T) {
	testlevel.Long(t)
	withGroupInBilling(t, func(r *runbook) {
		r.stop("billing")
		await.Virtual(time.Minute)
		r.publish("c1")
		await.Virtual(time.Minute)
		r.runGroup("billing", false)
		r.takeOver("mailer")
		r.awaitRow("mailer", effectsInOrder, "c1")
		r.handOver("mailer", "billing")
		r.run(repairBilling+shopAndBilling, exitUnknown, passItsFile, `"unknown": 1`, `"repaired": 0`)
	})
}

func TestRetirementOfAGroupThatCouldNotStoreItsSettingsIsRecorded(t *testing.T) {
	testlevel.Long(t)
	withGroupInBilling(t, func(r *runbook) {
		r.stop("billing")
		r.exec("billing", `DELETE FROM seambus_retentions`) // as for a user without privileges on this table
		await.Virtual(time.Minute)
		r.runGroup("billing", false)
		r.takeOver("mailer")
		r.handle("mailer", "c1")
		r.handOver("mailer", "billing")
		r.run(repairBilling+shopAndBilling, exitUnknown, passItsFile, `"unknown": 1`, `"repaired": 0`)
		r.run(repairBilling+withMailer, exitOK, `"status": "complete"`, `"applied": 3`)
	})
}

func TestRepairAfterTwoMovesNeedsTheServiceInTheMiddle(t *testing.T) {
	testlevel.Long(t)
	withGroupInBilling(t, func(r *runbook) {
		r.addConsumer("courier")
		r.handOver("billing", "mailer")
		r.handle("mailer", "c1")
		r.handOver("mailer", "courier")
		r.handle("courier", "d1")
		r.run(repairBilling+shopAndBilling+" --config courier.yaml", exitUnknown, passItsFile, `"unknown": 1`, `"repaired": 0`)

		r.lose("billing", "b")
		r.lose("mailer", "c")
		r.lose("courier", "d")
		r.run(repairBilling+withMailer+" --config courier.yaml", exitOK, `"repaired": 3`)
		r.awaitRow("courier", effectsInOrder, "b1 c1 d1")
	})
}

func TestGroupThatWasRetiredWithoutMovingCanBeVerified(t *testing.T) {
	testlevel.Long(t)
	withGroupInBilling(t, func(r *runbook) {
		r.handOver("billing", "")
		r.publish("c1")
		await.Virtual(time.Minute)
		r.run("inbox pause --config billing.yaml --group billing --topic orders --by ada --why test", exitOK)
		r.takeOver("billing")
		r.run("verify --group billing --json"+shopAndBilling, exitOK, `"unknown": 0`, `"on_its_way": 1`)
		r.run("inbox resume --config billing.yaml --group billing --topic orders --by ada --why test", exitOK)
		r.consume("a1 b1 c1")
		await.Virtual(time.Minute) // until the group has committed its position
		r.run(repairBilling+shopAndBilling, exitOK, `"status": "complete"`)

		// Only the operator knows that no other service has handled it.
		r.lose("billing", "c")
		r.run(repairBilling+shopAndBilling, exitUnknown, "`seambus backfill --out-of-order`", `"repaired": 0`)
		r.run("backfill --out-of-order --config billing.yaml --from shop.yaml --group billing --topic orders --since 1h", exitOK)
		r.consume("a1 b1 c1")
	})
}

func TestRestoreAfterAMoveBackIsRepaired(t *testing.T) {
	testlevel.Long(t)
	withGroupInBilling(t, func(r *runbook) {
		r.handOver("billing", "mailer")
		r.handle("mailer", "c1")
		r.handOver("mailer", "billing")
		restore := r.backUp("billing")
		r.handle("billing", "d1")
		r.stop("billing")
		restore()
		r.run(repairBilling+shopAndBilling, exitUnknown, passItsFile, `"unknown": 1`, `"repaired": 1`)
		r.takeOver("billing")
		r.consume("a1 b1 d1")
	})
}

func TestGroupIsNotRetiredInAnInboxOnWhichItStillRuns(t *testing.T) {
	testlevel.Long(t)
	withGroupInBilling(t, func(r *runbook) {
		r.configure("mailer", "databases: "+r.files["billing"]["databases"])
		r.takeOver("mailer")
		r.handOver("billing", "")
		r.awaitRow("billing", tenureEntries, "")
		r.stop("mailer")
		r.awaitRow("billing", tenureEntries, "retire")
		r.deploy("billing")
		r.takeOver("mailer")
		await.Virtual(61 * time.Minute) // each process repeats its check at the sweep interval
		r.awaitRow("billing", tenureEntries, "retire revive")
	})
}
