package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const withMailer = shopAndBilling + " --config mailer.yaml"

// addMailer writes the file of the service to which the group billing moves.
func (r *runbook) addMailer() {
	r.addConsumer("mailer")
	r.configure("mailer", "subscriptions: {orders/billing: {begin_with: oldest}}")
}

// retireBilling replaces the process of billing with one that runs only the group mail.
func (r *runbook) retireBilling() {
	r.configure("billing", "subscriptions: {orders/mail: {begin_with: new}}", "retired: [orders/billing]")
	r.deploy("billing")
}

var (
	confirmation = regexp.MustCompile(`--confirm \S+`)
	caughtUp     = regexp.MustCompile(`mailer, group billing on orders +0 `)
)

func TestRunbookForMovingAGroup(t *testing.T) {
	testlevel.Long(t)
	follow(t, "Move a group to another service", func(r *runbook) {
		r.example("--group mail", "--group billing")
		r.addMailer()
		r.next(exitOK)
		r.next(exitOK)

		r.configure("shop", slowOutbox("relay: false"))
		r.deploy("shop")
		r.record("a2 y2")

		redrive, tryNow, check, status := r.take(), r.take(), r.take(), r.take()

		// Step 3 was skipped. Step 5 finds the events in the inbox, and the call that the stop has interrupted.
		r.retireBilling()
		r.run(check, exitWrong, "orders/billing is retired")
		if caughtUp.MatchString(r.run(status, exitWrong)) {
			r.Error("the status does not show the interrupted event")
		}
		r.configure("billing", "subscriptions: {orders/billing: {}, orders/mail: {begin_with: new}}", "retired:")
		r.deploy("billing")

		r.answer("y z", nil)
		r.endCall()
		r.run(redrive, exitOK)
		r.run(tryNow, exitOK)
		await.Virtual(time.Minute)
		r.consume("a1 b1 x1 y1 z1")
		r.retireBilling()
		r.run(check, exitOK)
		if !caughtUp.MatchString(r.run(status, exitWrong)) {
			r.Error("the status shows waiting events")
		}

		r.start("mailer")
		r.configure("shop", slowOutbox(""))
		r.deploy("shop")
		r.awaitRow("mailer", effectsInOrder, "a2 y2")
		await.Virtual(time.Minute)
		r.next(exitOK, "complete")
		r.run("status"+withMailer, exitOK)
		r.run("check"+withMailer, exitOK)
		r.consume("a1 b1 x1 y1 z1")

		// A later change of broker needs no --since.
		r.configure("shop billing mailer", fmt.Sprintf("transports: {new: %q}", secondLog), "topics: {orders: {transport: new, from: sql}}")
		r.create(withMailer)
		r.deploy("shop billing mailer")
		await.Virtual(time.Minute)
		r.run("swap status --record"+withMailer, exitOK, "remove from: sql")
	})
}

func TestRunbookForTheInboxOfARetiredGroup(t *testing.T) {
	testlevel.Long(t)
	follow(t, "Empty the inbox of a retired group", func(r *runbook) {
		r.example("--group mail", "--group billing")
		r.endCall()
		r.publish("y2 z2")
		r.awaitRow("billing", `SELECT count(*) FROM seambus_parked`, "4")
		r.consume("a1 b1 x1")
		r.retireBilling()
		r.addMailer()
		r.start("mailer")

		const text = "still contains its events (dead letters: 1, retrying or blocked: 3), and nothing will handle them"
		for _, files := range []string{" --config billing.yaml", withMailer} {
			r.run("status"+files, exitWrong, "group billing on orders", text)
			r.run("check"+files, exitWrong, text)
		}
		r.run("metrics --config billing.yaml", exitOK, `problem="stopped"`)
		r.run("verify"+shopAndBilling, exitUnknown, text)
		r.run("verify --json"+withMailer, exitUnknown, text, `"dead": 1`, `"missing": 0`, `"unknown": 0`)

		r.next(exitOK, "held")
		r.next(exitOK)
		discard := r.take()
		r.run(strings.Replace(discard, "--dry-run", confirmation.FindString(r.run(discard, exitOK)), 1), exitOK)
		r.run("status"+withMailer, exitOK)
		r.run("check"+withMailer, exitOK)
		r.run("verify --json"+withMailer, exitOK, `"discarded": 4`)
	})
}

func TestEventsThatTheOldServiceHasHandledAreNotRepaired(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(r *runbook) {
		r.start("billing")
		r.start("shop")
		r.publish("a1 b1 c1")
		r.consume("a1 b1 c1")
		r.configure("billing", "subscriptions: {orders/mail: {begin_with: new}}")
		r.deploy("billing")
		r.addMailer()

		out := r.run("status --config billing.yaml", exitWrong, "list it under retired")
		r.start("mailer")
		out += r.run("status"+withMailer, exitOK, "list it under retired in "+r.path("billing.yaml"))
		if strings.Contains(out, "Start its service") || strings.Contains(out, "both have") {
			r.Errorf("the status advises running the group in both services:\n%s", out)
		}

		r.publish("a2")
		r.awaitRow("mailer", effectsInOrder, "a2")
		const repair = "verify --group billing --json --repair --by ada --why test" + withMailer
		r.run(repair, exitOK, `"status": "complete"`, `"applied": 4`)
		r.configure("billing", "retired: [orders/billing]")
		r.run(repair, exitOK, `"status": "complete"`, `"applied": 4`)

		// The old inbox explains one absent ID. The other event is lost.
		r.run("inbox forget --config billing.yaml --group billing --key b --by ada --why test", exitOK)
		r.exec("billing", `DELETE FROM seambus_inbox WHERE partition_key = 'c'; DELETE FROM seambus_versions WHERE partition_key = 'c'`)
		r.run(repair, exitUnknown, "an operator has deleted IDs", `"repaired": 1`)
		r.awaitRow("mailer", effectsInOrder, "a2 c1")

		r.stop("billing")
		r.exec("billing", `DROP TABLE seambus_retentions`)
		r.run(repair, exitUnknown, "not compared completely: the inbox of billing cannot be read", `"repaired": 0`)
	})
}

func TestGroupThatMovesWithItsInboxKeepsItsDeadLetters(t *testing.T) {
	testlevel.Long(t)
	inBubble(t, func(r *runbook) {
		r.start("billing")
		r.answer("y", bus.Permanent(errors.New("no such warehouse")))
		r.publish("y1")
		r.awaitRow("billing", `SELECT count(*) FROM seambus_parked`, "1")
		r.retireBilling()
		r.addMailer()
		r.configure("mailer", "databases: "+r.files["billing"]["databases"])
		r.run("check"+withMailer, exitOK)
		r.run("verify --group billing --json"+withMailer, exitOK, `"dead": 1`)
		r.start("mailer")
		await.Virtual(time.Minute)
		r.run("check --config billing.yaml", exitOK, "a process still runs it")
	})
}
