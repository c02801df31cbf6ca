package cli

import (
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
)

func TestRunbookForARestoredConsumer(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	follow(t, "A consumer's database was restored", func(r *runbook) {
		restore := r.backUp("billing")
		r.publish("a2 a3 b2")
		r.consume("a1 a2 a3 b1 b2")
		r.stop("billing")
		restore()
		r.publish("a4")
		r.run("metrics --verify-every 10m"+shopAndBilling, exitOK,
			`seambus_verify_missing_events{group="billing",topic="orders"} 3`, "seambus_verify_unknown 0", `problem="missing"`)
		r.run("status"+shopAndBilling, exitWrong, "Losses were not checked", "verify --repair first")
		r.run("metrics --config billing.yaml --verify-every 10m", exitOK, "seambus_verify_unknown 1", `problem="unverified"`)
		r.run("metrics --config billing.yaml --verify-every 10m --verify-since 1m", exitUsage, "at least twice")
		r.next(exitBroken, "would repair 3")
		r.ask("steps 1 and 2", "stopped", eventsLost)
		r.next(exitOK, "billing  repaired", "were lost, and are now stored", "repaired 3", "until the status is complete")
		r.ask("step 3", "stopped")
		r.start("billing")
		r.consume("a1 a2 a3 a4 b1 b2")
		r.ask("step 4")
		r.finishWork()
		r.next(exitOK, "complete")
		r.ask("step 5")
	})
}

// finishWork ends what [runbook.busy] has begun. Until then verify says waiting, and not complete.
func (r *runbook) finishWork() {
	r.Helper()
	const signed = " --config billing.yaml --by ada --why test"
	r.run("verify"+shopAndBilling, exitOK, "waiting")
	r.endCall()
	r.awaitRow("billing", `SELECT count(*) FROM effects WHERE name = 'x1'`, "1")
	r.run("waiting give-up --key z"+signed, exitOK)
	r.run("deadletter discard --group billing"+signed, exitOK, "done: 2")
}

func TestRunbookForARestoredProducer(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	follow(t, "A producer's database was restored", func(r *runbook) {
		restore := r.backUp("shop")
		r.publish("a2 a3")
		r.consume("a1 a2 a3 b1")
		r.stop("shop")
		await.Virtual(time.Minute)
		restore()
		r.next(exitBroken, `"orphans": 2`, `"missing": 0`, `"key": "a"`)
		r.ask("step 1", eventsLost)
		r.start("shop")
		r.publish("a2again")
		r.ask("step 2", eventsLost)
		r.run("verify --json"+shopAndBilling, exitBroken, `"orphans": 2`, `"stale": 1`, `"missing": 0`)
		r.next(exitBroken, "orphans")
		r.ask("step 3", eventsLost)
		r.next(exitOK, "version 2 came after version 3")
		r.next(exitOK)
		r.ask("step 4", eventsLost)
		r.consume("a1 a2 a3 a2again b1")
		r.next(exitOK, "complete")
	})
}

func TestRunbookForAFailover(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	follow(t, "A failover has lost commits", func(r *runbook) {
		failOver := r.backUp("billing")
		r.publish("a2 b2")
		r.consume("a1 a2 b1 b2")
		r.stop("billing")
		failOver()
		r.start("billing")
		r.publish("a3")
		r.consume("a1 a3 b1")
		r.ask("the failover", eventsLost)
		r.next(exitBroken, "billing  missing", "repaired 1", `key "a"  booked  (the group has a later event`, "add --out-of-order",
			"cannot be repaired in order:\n", "(the group already has a later event with this key)\norders/billing: repaired 1")
		r.ask("step 1", eventsLost)
		r.next(exitOK, "repaired 1")
		r.ask("step 3")
		r.consume("a1 a3 a2 b1 b2")
		r.finishWork()
		r.turnTo("Check for lost events")
		r.next(exitOK, "complete")
		r.ask("step 4")
	})
}

func TestRunbookForALostBroker(t *testing.T) {
	testlevel.Long(t)
	follow(t, "The broker has lost its data", func(r *runbook) {
		r.stop("billing")
		r.publish("a2 b2")
		r.stop("shop")
		r.removeDatabase("log")
		r.run("verify"+shopAndBilling, exitUnknown, "the broker cannot be queried")
		r.configure("shop billing", "topics: {orders: {transport: sql, force: true}}") // the new tables are another broker
		r.start("shop")
		r.publish("a3")
		r.run("verify --ids 1"+shopAndBilling, exitBroken, "and 2 more; list them with --ids 3") // with the long call's event
		r.ask("step 1", "unreachable", "stopped", eventsLost, notCreated)
		r.next(exitOK, "verify --repair")
		r.ask("step 2", "stopped", eventsLost)
		r.next(exitOK, "repaired 3")
		r.ask("step 3", "stopped")
		r.start("billing")
		r.consume("a1 a2 a3 b1 b2")
		r.ask("step 4")
		r.finishWork()
		r.next(exitOK, "complete")
		r.run("verify --config shop.yaml", exitUnknown, "no group of these services reads topic orders")
		r.run("verify --config billing.yaml", exitUnknown, "also name the service that publishes it")
	})
}
