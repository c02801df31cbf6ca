package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/internal/testkit/await"
)

// slowLog is the transport sql in a bubble. It polls rarely, because each poll costs real time.
const slowLog = "sql://log?partitions=4&poll=10s&commit_interval=10s&lease=1m"

// follow runs the steps of a section in virtual time. Both services run, and billing is [runbook.busy].
func follow(t *testing.T, section string, steps func(*runbook)) {
	inBubble(t, func(r *runbook) {
		r.start("billing")
		r.start("shop")
		r.busy()
		r.turnTo(section)
		steps(r)
	})
}

func inBubble(t *testing.T, steps func(*runbook)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newServices(t, slowLog)
		r.virtual = true
		r.configure("shop", slowOutbox(""))
		r.configure("billing", "defaults: {timeout: 6h}")
		steps(r)
	})
}

func slowOutbox(more string) string {
	return "outboxes: {default: {database: main, poll: 10s, lease: 1m, " + more + "}}"
}

// busy lets billing handle a1 and b1, and gives it what a right system has on any day: the long call x1, the
// dead letter y1, and the event z1, which waits in the inbox.
func (r *runbook) busy() {
	r.Helper()
	r.answer("y", bus.Permanent(errors.New("no such warehouse")))
	r.answer("z", bus.RetryAfter(errors.New("out of stock"), 20*time.Hour))
	r.publish("a1 b1 y1 z1")
	r.consume("a1 b1")
	r.awaitRow("billing", `SELECT count(*) FROM seambus_parked`, "2")
	r.beginCall("x1")
}

// beginCall publishes an event whose call lasts until r.endCall. Each new process repeats the call.
func (r *runbook) beginCall(name string) {
	r.Helper()
	began, ended := make(chan struct{}), make(chan struct{})
	begin := sync.OnceFunc(func() { close(began) })
	r.endCall = func() { close(ended) }
	r.calls.Store(name[:1], func(ctx context.Context) error {
		begin()
		select {
		case <-ended:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	r.publish(name)
	await.Receive(r, "the long call begins", began)
}

// An alarm is something bad that is true after a step. Except for the constants below, it is the kind of a
// critical problem of the status, such as "stopped".
type alarm string

const (
	eventsLost  alarm = "events are lost"         // verify exits with 5, and a command may advise a repair
	checkFails  alarm = "check finds a problem"   // it exits with 6
	createFails alarm = "create fails"            // it exits with 1
	notCreated  alarm = "create is the next step" // so ask does not run it, and check may fail

	// Only the consumer's file shows that a group without a process is paused or retired.
	stoppedOnPurpose alarm = "stopped, with only the producer's file"
)

// isRight reports whether a command with these files may raise the alarm.
func (a alarm) isRight(listed []alarm, files string) bool {
	return a == "dead" || slices.Contains(listed, a) ||
		a == checkFails && slices.Contains(listed, notCreated) ||
		a == "stopped" && slices.Contains(listed, stoppedOnPurpose) && files == " --config shop.yaml"
}

// ask runs status, check, verify and create after a step, with each file alone and with all files. No
// command may report an alarm that is not listed, apart from the dead letter. With all files the commands
// must report each listed alarm.
//
// In a bubble four minutes pass first, which is longer than any limit of the status.
func (r *runbook) ask(step string, alarms ...alarm) {
	r.Helper()
	var selections []string
	for _, name := range r.services {
		selections = append(selections, " --config "+name+".yaml")
	}
	all := strings.Join(selections, "")
	if r.virtual {
		await.Virtual(4 * time.Minute)
	} else {
		r.awaitMembers(all, slices.Contains(alarms, "stopped"))
	}
	reported := []alarm{notCreated, stoppedOnPurpose}
	for _, command := range []string{"status --json", "check", "verify", "create"} {
		if command == "create" && slices.Contains(alarms, notCreated) {
			continue
		}
		for _, files := range append(selections, all) {
			found, text := r.settledAlarmsOf(command, files, alarms)
			for _, s := range found {
				if !s.isRight(alarms, files) {
					r.Errorf("%s: seambus %s%s reports %q:\n%s", step, command, files, s, text)
				}
			}
			if !slices.Contains(alarms, eventsLost) {
				r.wantNoRepair(step+": seambus "+command+files, text)
			}
			if files == all {
				reported = append(reported, found...)
			}
		}
	}
	for _, s := range alarms {
		if !slices.Contains(reported, s) {
			r.Errorf("%s: no command reports %q", step, s)
		}
	}
}

// awaitMembers waits until a real broker has noticed the latest start or stop.
func (r *runbook) awaitMembers(files string, stopped bool) {
	r.Helper()
	await.Success(r, "the broker knows the members", func() error {
		if found, text := r.alarmsOf("status --json", files); slices.Contains(found, "stopped") != stopped {
			await.Work(time.Second)
			return errors.New(text)
		}
		return nil
	})
}

// settledAlarmsOf is alarmsOf, but in real time it waits until the status sees the long call. A new process
// shows its call only after three seconds. On a slow machine the event is by then more than three minutes
// old, so the status rightly doubts it in between.
func (r *runbook) settledAlarmsOf(command, files string, alarms []alarm) (found []alarm, text string) {
	r.Helper()
	await.Until(func() bool {
		found, text = r.alarmsOf(command, files)
		return r.virtual || slices.Contains(alarms, eventsLost) || !strings.Contains(text, "They may also be lost")
	})
	return found, text
}

// alarmsOf runs a command, and returns what it reports, and its text.
func (r *runbook) alarmsOf(command, files string) (found []alarm, text string) {
	r.Helper()
	code, out, errOut := r.call(command + files)
	switch {
	case command == "status --json" && out != "":
		var report struct {
			Problems []struct{ Status, Problem, Group, Text string }
		}
		r.must(json.Unmarshal([]byte(out), &report))
		var lines []string
		for _, p := range report.Problems {
			lines = append(lines, p.Status+": "+p.Group+": "+p.Text+"\n")
			if p.Status == "critical" {
				found = append(found, alarm(p.Problem))
			}
		}
		out = strings.Join(lines, "")
	case code == exitOK, code == exitUnknown:
	case command == "check" && code == exitWrong:
		found = []alarm{checkFails}
	case command == "verify" && code == exitBroken:
		found = []alarm{eventsLost}
	case command == "create" && code == exitFailed:
		found = []alarm{createFails}
	default:
		found = []alarm{alarm(fmt.Sprint("exit code ", code))}
	}
	return found, out + errOut
}

var (
	// A condition lasts until the end of its sentence: "If its database was restored, run …".
	conditionalAdvice = regexp.MustCompile(`(?m)\b[Ii]f .*?(\. |$)`)
	lossOrRepair      = regexp.MustCompile(`--repair|or repair|seambus backfill|\blost\b|misses events|restore\.md`)
)

// wantNoRepair fails if a text tells of a loss, or advises a repair or a backfill, and names no condition.
func (r *runbook) wantNoRepair(what, text string) {
	r.Helper()
	if found := lossOrRepair.FindString(conditionalAdvice.ReplaceAllString(text, "")); found != "" {
		r.Errorf("%s says %q, but nothing is lost:\n%s", what, found, text)
	}
}

// create runs that command for a planned change.
func (r *runbook) create(files string) {
	r.Helper()
	r.wantNoRepair("seambus create", r.run("create"+files, exitOK))
}

func TestEachRunbookIsFollowed(t *testing.T) {
	t.Parallel()
	without := map[string]string{
		"Use the console":                     "it redrives as the command does",
		"Use your own migration tool":         "internal/systest/migrationtools follows it",
		"Upgrade the database server":         "it needs two servers: package bus tests the repair of sequences on another one",
		"Events that cannot be decoded":       "its steps are a deployment and a redrive, which have their own runbooks",
		"Add a second group on SQS":           "it needs SNS: the tests of transport/sqs cover the switch",
		"Failure drills":                      "a drill has its own database and broker",
		"A process cannot reach its database": "it needs a database server: the uneven scenario of internal/systest/scenarios follows it",
	}
	files, err := filepath.Glob("runbook_*_test.go")
	succeeds(t, err)
	var tests []byte
	for _, name := range files {
		text, err := os.ReadFile(name)
		succeeds(t, err)
		tests = append(tests, text...)
	}
	for heading, text := range runbookSections(t) {
		hasSteps := strings.Contains(text, "\n1. ") || documentedCommand.MatchString(text)
		followed := regexp.MustCompile(`(follow\(t, |turnTo\()"` + regexp.QuoteMeta(heading) + `"`).Match(tests)
		if hasSteps && !followed && without[heading] == "" {
			t.Errorf("no test follows %q", heading)
		}
	}
}
