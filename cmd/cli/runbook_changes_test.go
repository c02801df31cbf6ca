package cli

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/testlevel"
	"github.com/seambus/seambus/transport"
	"github.com/seambus/seambus/transport/sqllog"
)

func TestRunbooksForAFirstStartARolloutAndANewGroup(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	inBubble(t, func(r *runbook) {
		r.firstStart()
		r.rollOut()
		r.addGroup()
	})
}

func (r *runbook) firstStart() {
	r.run("migrate up --config shop.yaml", exitOK)
	r.run("migrate up --config billing.yaml", exitOK)
	r.create(shopAndBilling)
	r.ask("before the first start", r.neverRan()...)
	r.start("shop")
	r.ask("the producer's first start", r.neverRan()...)
	r.start("billing")
	r.busy()
	r.ask("the consumer's first start", "dead")
}

// neverRan returns the alarms for a new group. On SQS its members are unknown until the first report.
func (r *runbook) neverRan() []alarm {
	if strings.Contains(r.files["billing"]["transport"], "sqs://") {
		return nil
	}
	return []alarm{"stopped"}
}

func (r *runbook) rollOut() {
	r.start("shop")
	r.start("billing")
	r.publish("a2")
	r.ask("old and new processes run")
	r.stop("shop")
	r.stop("billing")
	r.consume("a1 a2 b1")
	r.ask("the rollout")
}

func (r *runbook) addGroup() {
	r.turnTo("Choose where a new group begins")
	r.configure("billing", "subscriptions: {orders/billing: {}, orders/mail: {begin_with: new}}")
	r.create(shopAndBilling)
	r.ask("the new group is created", r.neverRan()...)
	r.deploy("billing")
	r.publish("b2")
	r.awaitRow("billing", `SELECT count(*) FROM seambus_inbox WHERE grp = 'mail'`, "1")
	r.ask("the new group runs")
}

func TestRunbookForABackfill(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Backfill a new group", func(r *runbook) {
		r.addConsumer("search")
		r.wantNoRepair("seambus create", r.next(exitOK))
		r.next(exitOK)
		r.ask("step 2", "stopped")
		r.example("2026-12-01", "1999-12-01")
		var out await.Buffer
		backfill, ended := r.args(r.take()), make(chan int, 1)
		go func() { ended <- run(r.Context(), backfill, &out, &out) }()
		r.ask("step 3", "stopped")
		r.start("search")
		if code := await.Receive(r, "the backfill ends", ended); code != exitOK {
			r.Fatalf("exit code %d: %s", code, out.String())
		}
		r.ask("step 4")
		r.awaitRow("search", effectsInOrder, "a1 b1 x1 y1 z1")
		r.run("verify --config shop.yaml --config search.yaml", exitOK, "complete")
	})
}

func TestRunbookForHandlingEventsAgain(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Reprocess events", func(r *runbook) {
		r.example("2026-12-17", "1999-12-17")
		r.next(exitOK, "done")
		r.ask("step 2")
		r.consume("a1 a1 b1 b1")
	})
}

func TestRunbookForRenamingAGroup(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Rename a group", func(r *runbook) {
		r.example("mail", "billing")
		r.configure("billing", "subscriptions: {orders/letters: {}}")
		r.create(" --config billing.yaml")
		r.ask("step 1", "stopped") // the new group
		r.run("inbox rename --config billing.yaml --group billing --to letters --by ada --why early --force", exitFailed, "it is still consuming orders")
		r.stop("billing")
		r.publish("a2")
		r.ask("step 2", "stopped")
		r.next(exitOK, "would receive the name letters", "--topic orders --group billing --discard")
		r.next(exitOK, "now have the name letters")
		r.run("deadletter audit --config billing.yaml", exitOK, "(old name: billing)")
		r.run("trace "+r.ids["y1"]+" --config shop.yaml --config billing.yaml", exitOK, "letters", "no such warehouse")
		r.ask("step 3", "stopped")
		r.start("billing")
		r.consume("a1 a2 b1")
		r.ask("step 4", "stopped") // the old group
		r.configure("billing", "retired: [orders/billing]")
		r.next(exitOK)
		r.ask("step 5")
	})
}

func TestRunbookForRetiringAGroup(t *testing.T) {
	testlevel.All(t)
	follow(t, "Retire a group", func(r *runbook) {
		r.configure("billing", "subscriptions: {orders/billing: {}, orders/mail: {}}")
		r.deploy("billing")
		r.ask("a new group has begun with the oldest event")
		r.configure("billing", "subscriptions: {orders/billing: {}}")
		r.deploy("billing")
		r.ask("the group no longer runs", "stopped")
		r.configure("billing", "retired: [orders/mail]")
		r.ask("steps 2 and 3", stoppedOnPurpose)
		r.next(exitOK, "mail")
		r.next(exitOK)
		r.publish("a2")
		r.ask("step 5")
	})
}

// secondLog stands for the new broker in a bubble, which has no network.
const secondLog = "second://log"

// secondLogSettings gives the transport sql another scheme, because a file may have sql only once.
type secondLogSettings struct {
	Database string `config:"database,host"`
}

func secondLogDriver() transport.Settings { return new(secondLogSettings) }

func (*secondLogSettings) Scheme() string { return "second" }

func (s *secondLogSettings) Capabilities() transport.Capabilities { return s.log().Capabilities() }

func (s *secondLogSettings) Open(ctx context.Context, needs transport.Needs) (transport.Transport, error) {
	return s.log().Open(ctx, needs)
}

func (s *secondLogSettings) CreateMissing(ctx context.Context, needs transport.Needs) error {
	return s.log().CreateMissing(ctx, needs)
}

func (s *secondLogSettings) log() *sqllog.Settings {
	log := sqllog.Driver().(*sqllog.Settings)
	log.Database, log.Prefix, log.Partitions = s.Database, "new_", 4
	log.Poll, log.CommitInterval, log.Lease = 10*time.Second, 10*time.Second, time.Minute
	return log
}

func TestRunbookForAChangeOfBroker(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	follow(t, "Move a topic", func(r *runbook) { r.moveTopic(secondLog) })
}

func (r *runbook) moveTopic(broker string) {
	r.configure("shop billing", fmt.Sprintf("transports: {new: %q}", broker), "topics: {orders: {transport: new, from: sql}}")
	r.ask("step 1", notCreated)
	r.create(shopAndBilling)
	r.ask("step 2, before the deployments")
	r.deploy("shop")
	r.publish("a2")
	r.ask("step 2, after the producer")
	r.deploy("billing")
	r.publish("a3")
	r.consume("a1 a2 a3 b1")
	r.ask("step 2")
	r.next(exitPending) // only the old broker has the event of the long call
	r.endCall()
	r.awaitChange("remove from: sql")
	r.beginCall("x2")
	r.ask("step 3")
	r.configure("shop billing", "topics: {orders: {transport: new}}")
	r.deploy("billing shop")
	r.publish("a4")
	r.consume("a1 a2 a3 a4 b1 x1")
	r.awaitChange("done")
	r.ask("step 4")
	verify, remove := r.take(), r.take()
	r.run(remove, exitFailed, "--discard")
	r.endCall()
	r.consume("a1 a2 a3 a4 b1 x1 x2")
	r.run(verify, exitOK)
	r.run(remove+" --discard", exitOK)
	r.run("log remove-topic --config billing.yaml --topic orders", exitOK)
	r.beginCall("x3")
	r.ask("step 5")
	r.configure("shop billing", "transport: new", "topics:")
	r.deploy("shop billing")
	r.ask("step 6")
}

// awaitChange repeats swap status until it exits with 0.
func (r *runbook) awaitChange(want string) {
	r.Helper()
	await.Success(r, "swap status says "+want, func() error {
		code, out, errOut := r.call("swap status --record" + shopAndBilling)
		if code != exitOK {
			return fmt.Errorf("exit code %d\n%s%s", code, out, errOut)
		}
		wantText(r.T, out, want)
		return nil
	})
}

func TestRunbookForASkippedStep(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.Long(t)
	follow(t, "If a step is skipped", func(r *runbook) {
		r.configure("shop billing", fmt.Sprintf("transports: {new: %q}", secondLog), "topics: {orders: {transport: new}}")
		r.create(shopAndBilling)
		r.deploy("billing")
		r.publish("a2")
		r.ask("the consumer has skipped a step")
		r.run("verify"+shopAndBilling, exitUnknown, "configure the topic with transport: new, from: sql")
		r.run("verify --repair --dry-run"+shopAndBilling, exitBroken, "billing  missing", "would repair 2") // as after a restore
		r.deploy("shop")
		r.record("a3")
		r.ask("both have skipped a step", "unpublished")
		r.configure("shop billing", "topics: {orders: {transport: new, from: sql}}")
		r.deploy("shop billing")
		r.ask("step 1")
		r.consume("a1 a2 a3 b1")
	})
}

func TestRunbookForAnOldBrokerThatIsGone(t *testing.T) {
	testlevel.All(t)
	follow(t, "If a step is skipped", func(r *runbook) {
		r.stop("billing")
		r.publish("a2")
		r.configure("shop billing", "transport: new", fmt.Sprintf("transports: {new: %q}", secondLog), "topics: {orders: {transport: new, force: true}}")
		r.deploy("shop")
		r.start("billing")
		r.ask("step 4, with force", eventsLost)
		r.run("verify --repair --by ada --why gone"+shopAndBilling, exitOK, "repaired 2")
		r.configure("shop billing", "topics:")
		r.deploy("shop billing")
		r.ask("step 4")
		r.consume("a1 a2 b1")
	})
}

func TestRunbookForAnErasure(t *testing.T) {
	testlevel.All(t)
	follow(t, "Erase events", func(r *runbook) {
		r.example("customer-41", "a --key x --key y --key z")
		erase := r.take()
		r.run(erase, exitBroken, "1 erased, 3 kept")
		r.ask("step 1")
		r.run(erase+" --unhandled", exitOK)
		r.ask("step 2")
	})
}

func TestRunbookForANewEncryptionKey(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Rotate an encryption key", func(r *runbook) {
		keys := r.TempDir()
		write := func(name, text string) { r.must(os.WriteFile(keys+"/"+name, []byte(text), 0o600)) }
		write("old", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{1}, 32)))
		write("current", "old")
		r.configure("shop billing", fmt.Sprintf("encryption: {orders: {keys: %q}}", keys))
		r.deploy("billing shop")
		r.publish("a2")
		write("new", base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{2}, 32)))
		r.ask("steps 1 and 2")
		write("current", "new")
		r.publish("a3")
		r.ask("step 3")
		r.consume("a1 a2 a3 b1")
	})
}

// The tables are current. internal/systest/released has those of earlier releases.
func TestRunbooksForAnUpdateAndARetention(t *testing.T) {
	testlevel.Nightly(t)
	testlevel.All(t)
	follow(t, "Upgrade Seambus", func(r *runbook) {
		r.example("search", "billing")
		r.next(exitOK)
		r.next(exitOK)
		r.ask("steps 2 and 3")
		r.turnTo("Change retention")
		r.configure("shop", slowOutbox("retention: 2m"))
		r.configure("billing", "inbox: {database: main, retention: 720h}")
		r.ask("step 2, before the deployments")
		r.deploy("shop billing")
		r.ask("steps 2 and 3")
	})
}
