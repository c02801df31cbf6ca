package clusters

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/internal/systest/model"
	"github.com/seambus/seambus/internal/testkit/await"
)

type role string

const (
	producer role = "producer"
	consumer role = "consumer"
)

// operator is the name with which the command seambus connects.
const operator = "operator"

// world has the servers and processes of one case. Only the goroutine of the case uses it.
type world struct {
	*shared
	testCase

	t         *testing.T
	dir       string
	db        *database // has the fault
	dbOf      map[role]*database
	processes []*process
	nats      natsCluster
	rabbit    rabbitCluster
	// began and back are the start and the end of the fault.
	began, back time.Time

	// groups are those of the consumers that start next.
	groups []string
	// retired is a subscription that the consumers' file lists as retired.
	retired string
	// transports replaces the files' line for the transport, if it is set.
	transports string
	// events has the tables of the transport sql. Default: they are in the services' database.
	events *database
	// variables are given to each process that starts.
	variables []string
	// addFacts tells the checker what an operator has done. It may be nil.
	addFacts func(*model.History)
}

func newWorld(t *testing.T, s *shared, c testCase) *world {
	s.starting.Lock()
	defer s.starting.Unlock()
	w := &world{shared: s, testCase: c, t: t, dir: newDirectory(t, "case-"), dbOf: map[role]*database{}, groups: slices.Clone(groups)}
	w.db = newDatabase(t, c.layout, c.replica)
	w.notef("logs are in %s, servers in %s", w.dir, w.db.dir)
	if c.transport == "Kafka" {
		w.createTopic()
	}
	if c.transport == "NATS" {
		w.startNATS()
	}
	if c.transport == "RabbitMQ" {
		w.startRabbitMQ()
	}
	if c.transport == plainSQS {
		w.groups = []string{"batch"}
	}
	if c.queues && c.engine == postgres {
		w.groups = append(w.groups, "writes")
	}
	for _, r := range []role{producer, consumer} {
		w.dbOf[r] = w.db
		if c.only != "" && c.only != r {
			w.dbOf[r] = newDatabase(t, c.layout, false)
		}
	}
	if c.prepare != nil {
		c.prepare(w)
	}
	for _, r := range []role{producer, consumer} {
		w.configure(r)
		run(t, w.migration(r))
	}
	return w
}

func (w *world) configure(r role) {
	text := fmt.Sprintf("version: 1\nservice: %s\n%s\ndatabases:\n  main: {url: \"${env:%[1]s_URL}\"}\n",
		r, cmp.Or(w.transports, "transport: "+w.transportURL()))
	if w.events != nil {
		text += "  events: {url: \"${env:events_URL}\"}\n"
	}
	if r == producer || w.hasSaga() {
		text += "outboxes:\n  default: {database: main}\n"
	}
	if r == consumer {
		text += "inbox: {database: main}\nsubscriptions:\n"
		for _, g := range w.groups {
			text += "  orders/" + g + ": {}\n"
		}
		if w.hasSaga() {
			text += "  " + deadlines + "/" + sagaGroup + ": {}\n"
		}
		if w.watchers {
			text += "watch: [orders]\n"
		}
		if w.retired != "" {
			text += "retired: [" + w.retired + "]\n"
		}
	}
	check(w.t, os.WriteFile(w.file(r), []byte(text), 0o600))
}

func (w *world) transportURL() string {
	return map[string]string{
		"sql":      "sql://main",
		"Kafka":    "kafka://" + w.kafka + "?prefix=" + w.prefix(),
		"NATS":     "nats://" + w.nats.addresses + "?create.replicas=3",
		"RabbitMQ": w.rabbit.url(),
		"SQS":      "sqs://eu-west-1?fanout=sns&create=true&endpoint=" + w.sqs + "&prefix=" + w.prefix(),
		plainSQS:   "sqs://eu-west-1?sole_group=" + w.groups[0] + "&create=true&endpoint=" + w.sqs + "&prefix=" + w.prefix(),
	}[w.transport]
}

func (w *world) file(r role) string { return filepath.Join(w.dir, string(r)+".yaml") }

// prefix separates the cases on a broker.
func (w *world) prefix() string { return filepath.Base(w.dir) + "-" }

// environment inherits nothing, so a process has neither settings nor credentials of the developer.
func (w *world) environment(name string) []string {
	env := []string{"HOME=" + w.dir, "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true"}
	for r, d := range w.dbOf {
		env = append(env, string(r)+"_URL="+d.url(name))
	}
	if w.transport == "RabbitMQ" {
		env = append(env, "RABBITMQ_PASSWORD="+rabbitPassword)
	}
	if w.events != nil {
		env = append(env, "events_URL="+strings.Replace(w.events.url(name), "/shop", "/events", 1))
	}
	return env
}

func (w *world) seambus(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), w.command, args...)
	cmd.Env = w.environment(operator)
	return cmd
}

func (w *world) migration(r role) *exec.Cmd { return w.seambus("migrate", "up", "--config", w.file(r)) }

func (w *world) beginFault() {
	w.began = time.Now()
	w.notef("the fault begins")
}

// isBack notes the time from which events must flow again. Only the first call counts.
func (w *world) isBack() {
	if w.back.IsZero() {
		w.back = time.Now()
		w.notef("events must flow again")
	}
}

func (w *world) notef(format string, args ...any) {
	w.t.Helper()
	w.t.Logf("%s %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

// await is like await.That, but asks less often.
func (w *world) await(what string, fact func() bool) {
	w.t.Helper()
	if !eventually(fact) {
		w.t.Fatalf("never happened: %s", what)
	}
}

func eventually(fact func() bool) bool {
	return await.Until(func() bool {
		if fact() {
			return true
		}
		await.Work(500 * time.Millisecond)
		return false
	})
}
