package cli

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

const exampleID = "01a2b214-…"

func TestRunbooksForDeadLetters(t *testing.T) {
	testlevel.All(t)
	follow(t, "Find an event", func(r *runbook) {
		r.example("--key 41", "--key y")
		r.next(exitOK, "dead letter")
		r.turnTo("Dead letters")
		r.next(exitOK, "no such warehouse")
		r.answer("y", nil)
		r.ask("steps 1 and 2", "dead")
		r.next(exitOK, "done: 1")
		r.ask("step 3")
		r.consume("a1 b1 y1")
		r.run("trace --key y"+shopAndBilling, exitOK, "handled")
		r.run("status"+shopAndBilling, exitOK)
	})
}

func TestRunbooksForAWaitingEvent(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Retry or dead-letter a waiting event", func(r *runbook) {
		r.example("--key 41", "--key z")
		r.example(exampleID, r.ids["z1"])
		r.next(exitOK, "out of stock")
		r.next(exitOK)
		r.ask("step 2")
		r.next(exitOK)
		r.ask("step 3")
		r.turnTo("Discard a dead letter")
		_, seal, _ := strings.Cut(r.next(exitOK, "would discard: 1", "1 of group billing on orders"), "--confirm ")
		r.example("7-65f2…", strings.TrimSpace(seal))
		r.next(exitOK, "done: 1")
		r.ask("the discard")
	})
}

func TestRunbookForDiscardingBlockedEvents(t *testing.T) {
	testlevel.All(t)
	follow(t, "Discard a dead letter with the events that it blocks", func(r *runbook) {
		r.example("--key 41", "--key y")
		r.publish("y2 y3")
		r.awaitRow("billing", `SELECT count(*) FROM seambus_parked`, "4")
		r.next(exitOK, r.ids["y2"], r.ids["y3"])
		preview := r.take()
		confirm := regexp.MustCompile(`--confirm \S+`).FindString(r.run(preview, exitOK, "would discard: 2 blocked events"))
		r.run(strings.Replace(preview, "--dry-run", confirm, 1), exitOK, "done: 1", "done: 2 blocked events")
		r.awaitRow("billing", `SELECT count(*) FROM seambus_parked WHERE state <> 'discarded'`, "1")
	})
}

func TestRunbookForStaleEvents(t *testing.T) {
	testlevel.All(t)
	follow(t, "Stale events", func(r *runbook) {
		r.publish("a3 a2")
		r.ask("the stale event")
		r.next(exitOK, "version 2 came after version 3")
		r.next(exitOK)
		r.ask("step 3")
		r.consume("a1 a3 a2 b1")
	})
}

func TestRunbooksForAStoppedGroup(t *testing.T) {
	testlevel.All(t)
	follow(t, "Check the status", func(r *runbook) {
		r.stop("billing")
		r.publish("a2")
		r.next(exitWrong, "The group has no live members")
		r.ask("the stop", "stopped")
		r.turnTo("A consumer has stopped")
		r.start("billing")
		r.ask("step 1")
		r.consume("a1 a2 b1")
	})
}

func TestRunbookForAServiceThatIsScaledToZero(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Scale to zero", func(r *runbook) {
		const figures = "metrics" + shopAndBilling
		r.run("inbox pause --config billing.yaml --group billing --by ada --why season", exitOK)
		r.stop("billing")
		r.publish("a2")
		r.ask("the pause and the stop", stoppedOnPurpose)
		r.start("billing")
		r.ask("the start")
		r.run("inbox resume --config billing.yaml --group billing --by ada --why season", exitOK)
		r.ask("the end of the pause")
		r.consume("a1 a2 b1")

		// The rule for an autoscaler needs these series. Dead letters must not count as lag.
		r.endCall()
		r.consume("a1 a2 b1 x1")
		r.stop("billing")
		const lag = `seambus_group_lag{group="billing",service_name="billing",topic="orders"} `
		r.run(figures, exitOK, `problem="stopped"`, lag+"1\n")
		r.run("waiting give-up --key z --config billing.yaml --by ada --why test", exitOK)
		r.run(figures, exitOK, `problem="stopped"`, lag+"0\n")
		r.publish("a3")
		r.run(figures, exitOK, `problem="stopped"`, lag+"1\n")
	})
}

func TestRunbooksForAFailingGroup(t *testing.T) {
	testlevel.All(t)
	follow(t, "A group is failing", func(r *runbook) {
		r.pauseWhile(errors.New("no tax rate"), "Pause the group")
	})
}

func TestRunbookForACalledSystemThatIsDown(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "A dependency is down", func(r *runbook) {
		r.pauseWhile(bus.Unavailable(errors.New("connection refused")), "Restore the dependency")
	})
}

// pauseWhile lets billing fail, pauses it, removes the cause, and ends the pause.
func (r *runbook) pauseWhile(cause error, advice string) {
	r.configure("billing", "defaults: {timeout: 6h, retry: {max_attempts: 100, initial_delay: 10s, max_delay: 30s}}")
	r.deploy("billing")
	r.answer("a b c", cause)
	r.publish("a2 b2 c1")
	r.ask("the failures", "failing")
	r.run("status"+shopAndBilling, exitWrong, advice)
	r.turnTo("Pause a subscription")
	r.next(exitOK)
	r.ask("the pause")
	r.answer("a b c", nil)
	r.next(exitOK)
	r.ask("the end of the pause")
	r.consume("a1 a2 b1 b2 c1")
}

func TestRunbookForAHangingCall(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "A handler hangs", func(r *runbook) {
		killed := make(chan struct{})
		r.configure("billing", "defaults: {timeout: 10m}")
		r.deploy("billing")
		for _, key := range []string{"a", "b", "c"} {
			r.calls.Store(key, func(ctx context.Context) error { <-killed; return ctx.Err() })
		}
		r.publish("a2 b2 c1")
		await.Virtual(7 * time.Minute)
		r.ask("the hang", "stalled")
		r.stop("billing")
		close(killed)
		r.answer("a b c", nil)
		r.start("billing")
		r.ask("step 1")
		r.consume("a1 a2 b1 b2 c1")
	})
}

func TestRunbookForALateGroup(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "High consumer lag", func(r *runbook) {
		r.configure("billing", "defaults: {timeout: 6h, concurrency: 1}")
		r.deploy("billing")
		await.Virtual(time.Minute) // the long call takes the only place
		r.publish("a2")
		r.ask("steps 1 and 2")
		r.run("status"+shopAndBilling, exitWrong, "are within their timeout")
		r.configure("billing", "defaults: {timeout: 6h}")
		r.deploy("billing")
		r.ask("step 3")
		r.consume("a1 a2 b1")
	})
}

func TestRunbooksForTheOutbox(t *testing.T) {
	testlevel.All(t)
	follow(t, "The outbox is not draining", func(r *runbook) {
		r.configure("shop", slowOutbox("relay: false"))
		r.deploy("shop")
		r.record("a2 b2")
		r.next(exitOK, "default  2")
		r.ask("steps 1 to 3", "unpublished")
		r.exec("shop", `UPDATE seambus_outbox SET state = 2 WHERE event_id = '`+r.ids["a2"]+`'`) // sql refuses no event
		r.configure("shop", slowOutbox(""))
		r.deploy("shop")
		r.ask("step 4", "refused")
		r.turnTo("Events that cannot be published")
		r.next(exitOK, r.ids["a2"])
		r.next(exitOK, "done: 1")
		r.ask("step 3")
		r.consume("a1 a2 b1 b2")
	})
}

func TestRunbookForAnOverdueSchedule(t *testing.T) {
	testlevel.All(t)
	follow(t, "A schedule is overdue", func(r *runbook) {
		r.configure("shop", "schedules: {remind: {}}")
		r.deploy("shop")
		r.awaitRow("shop", `SELECT count(*) FROM seambus_outbox_recurring`, "1")
		r.stop("shop")
		r.ask("the stop", "overdue")
		r.start("shop")
		r.ask("step 1")
		r.configure("shop", "schedules: {remind: {off: true}}")
		r.deploy("shop")
		r.ask("step 3")
	})
}
