package clusters

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// manual is the directory of the runbooks. They are found by their headings, in any page.
const manual = root + "/docs/operations"

// runbook is a section of the manual, and the case that follows it. The function cause of the fault
// must contain the section's commands as string literals, in their order; see manual_test.go.
type runbook struct {
	heading string
	fault   fault
	layouts []layout
}

func allRunbooks() (all []runbook) {
	add := func(heading string, f fault, layouts ...layout) { all = append(all, runbook{heading, f, layouts}) }

	add("A consumer's database was restored", fault{name: "restore a consumer", cause: restoreConsumer,
		prepare: separateBroker, replica: true, only: consumer}, postgresSQL)
	add("A consumer's database was restored", fault{name: "restore a consumer", cause: restoreConsumer,
		replica: true, only: consumer, unseen: true}, postgresPlain)
	add("A consumer's database was restored", fault{name: "restore a saga", cause: restoreConsumer,
		prepare: addSaga, replica: true, only: consumer, unseen: true, round: alone}, postgresSQL, postgresSQS, postgresPlain)
	add("A producer's database was restored", fault{name: "restore a producer", cause: restoreProducer,
		prepare: countVersions, replica: true, only: producer, orphans: certain, disorder: possible}, postgresSQL, postgresSQS)
	add("A producer's database was restored", fault{name: "restore a producer whose ids come from a counter", cause: restoreProducer,
		prepare: countIDs, replica: true, only: producer, orphans: certain, disorder: possible, reusesIDs: true}, postgresSQL)
	add("A failover has lost commits", fault{name: "repair after a failover", cause: repairAfterFailover,
		prepare: separateBroker, replica: true, only: consumer, disorder: possible, health: "loss: "}, postgresSQL)
	add("A failover has lost commits", fault{name: "repair after a failover", cause: repairAfterFailover,
		replica: true, only: consumer, disorder: possible}, postgresSQS) // only the transport sql tells Health of a loss
	add("The broker has lost its data", fault{name: "repair after the broker has lost its data", cause: repairAfterBrokerLoss,
		prepare: separateBroker}, postgresSQL, postgresSQS, postgresPlain)

	add("Dead letters", fault{name: "redrive dead letters", cause: redriveDeadLetters}, mariadbSQL)
	add("Retry or dead-letter a waiting event", fault{name: "end the delay of events", cause: endDelays}, postgresSQL)
	add("Events that cannot be published", fault{name: "retry refused events", cause: retryRefusedEvents}, postgresSQS)
	add("Pause a subscription", fault{name: "pause a group", cause: pauseGroup}, postgresSQL)
	add("Backfill a new group", fault{name: "backfill a new group", cause: backfillNewGroup}, postgresSQS)
	add("Reprocess events", fault{name: "handle old events again", cause: handleAgain, prepare: countVersions}, postgresSQL)
	add(renaming, fault{name: "rename a group", cause: renameGroup}, mariadbSQL)
	add("Retire a group", fault{name: "retire a group", cause: retireGroup, prepare: addMailGroup}, postgresSQL)
	add("Erase events", fault{name: "erase a key", cause: eraseKey}, mariadbSQL)
	add("Move a topic", fault{name: "leave sql, go back, and try again", cause: changeBrokerTwice, prepare: beginOnSQL}, postgresSQS)
	return all
}

const onlyReads = "its commands change nothing"

// withoutRunbook has the other sections with commands in numbered steps, or with one that changes data.
// The steps for more partitions have no command; addPartitionsSafely follows them.
var withoutRunbook = map[string]string{
	"Upgrade Seambus":             "the cases in migrations_test.go follow it",
	"Scale to zero":               "pauseGroup pauses; promtool tests the alert",
	"Check for lost events":       "each case ends with its command",
	"Use your own migration tool": "the package internal/systest/migrationtools follows it",
	"A group is failing":          onlyReads,
	"High consumer lag":           onlyReads,
	"Check the status":            onlyReads,
	"The status is unknown":       onlyReads,
	"The broker is down":          onlyReads,
	"A consumer has stopped":      onlyReads,
	"Find an event":               onlyReads,
	"Change retention":            onlyReads,
	"The outbox is not draining":  "it reads, and starts a relay as retryRefusedEvents does",
	"Discard a dead letter with the events that it blocks": "it involves no broker or failover; a runbook test of cmd/cli follows it",
	"Move a group to another service":                      "a runbook test of cmd/cli follows it",
	"Empty the inbox of a retired group":                   "a runbook test of cmd/cli follows it",
	"Stale events":                                         "restoreProducer lists and redrives stale events",
	"Discard a dead letter":                                "the tests of cmd/cli run its commands",
	"Use the console":                                      "the console has its own tests",
	"Failure drills":                                       "a drill has its own database and broker",
}

func runbookCases() (all []testCase) {
	for _, r := range allRunbooks() {
		r.fault.name = "runbook: " + r.fault.name
		for _, l := range r.layouts {
			all = append(all, testCase{r.fault, l})
		}
	}
	return all
}

// exampleFiles says which role has the files that the manual's commands name.
var exampleFiles = map[string]role{
	"shop.yaml": producer, "billing.yaml": consumer, "shipping.yaml": consumer, "search.yaml": consumer,
}

// documented prepares a command of the manual. Each of flags is "--name" or "--name=value". It replaces
// the example's value of that flag, or is added.
func (w *world) documented(command string, flags ...string) *exec.Cmd {
	args := words(command)[1:]
	for _, flag := range flags {
		name, value, _ := strings.Cut(flag, "=")
		if i := slices.Index(args, name); i >= 0 {
			args[i+1] = value
		} else {
			args = append(args, flag)
		}
	}
	for i, arg := range args {
		for name, r := range exampleFiles {
			if arg == name || arg == "--config="+name {
				args[i] = strings.TrimSuffix(arg, name) + w.file(r)
			}
		}
	}
	return w.seambus(args...)
}

// words splits a command as a shell does. It knows only spaces and quotes.
func words(command string) (all []string) {
	for rest := strings.TrimSpace(command); rest != ""; rest = strings.TrimSpace(rest) {
		end := " "
		if rest[0] == '"' || rest[0] == '\'' {
			end = rest[:1]
			rest = rest[1:]
		}
		var word string
		word, rest, _ = strings.Cut(rest, end)
		all = append(all, word)
	}
	return all
}

// outcome is the result of a command.
type outcome struct {
	w              *world
	command        string
	status         int
	stdout, stderr string
}

// try runs a command of the manual; see documented. It keeps the output beside the processes' logs.
func (w *world) try(command string, flags ...string) outcome {
	w.t.Helper()
	var stdout, stderr bytes.Buffer
	cmd := w.documented(command, flags...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		w.t.Fatal(err)
	}
	o := outcome{w, command, cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
	w.notef("exit status %d: %s", o.status, command)
	log, err := os.OpenFile(filepath.Join(w.dir, "commands.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	check(w.t, err)
	_, err = log.WriteString("$ " + cmd.String() + "\n" + o.stdout + o.stderr)
	check(w.t, err)
	check(w.t, log.Close())
	return o
}

// operate is like try, but the command must succeed.
func (w *world) operate(command string, flags ...string) outcome {
	w.t.Helper()
	return w.try(command, flags...).exits(0)
}

func (o outcome) exits(allowed ...int) outcome {
	o.w.t.Helper()
	if !slices.Contains(allowed, o.status) {
		o.w.t.Fatalf("%s: exit status %d, want one of %v\n%.4000s%.2000s", o.command, o.status, allowed, o.stdout, o.stderr)
	}
	return o
}

func (o outcome) prints(texts ...string) {
	o.w.t.Helper()
	for _, text := range texts {
		if !strings.Contains(o.stdout, text) {
			o.w.t.Fatalf("%s does not print %q\n%.4000s", o.command, text, o.stdout)
		}
	}
}
