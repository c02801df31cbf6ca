package scenarios_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/seambus/seambus/bus/health"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
	"github.com/seambus/seambus/outbox"
	"github.com/seambus/seambus/transport/memory"
)

// settings is a block of a configuration file.
type settings = map[string]any

// world is one scenario on one broker.
type world struct {
	t  *testing.T
	db *sql.DB // the database "main", which has outbox and inbox

	database dialecttest.Database // where db is

	// cannot says why this broker cannot pass. If it is set, the test must assert that the start
	// refuses the case, or that `seambus check` reports it.
	cannot string

	// figures is what the test has measured. It follows the result in the table.
	figures string

	// These are for the broker's own tools.
	broker     string // its name in brokers
	url        string // host:port for Kafka and NATS, the path of a socket for Redis, otherwise a URL
	management string // RabbitMQ's management API; see manage
	prefix     string // of the names on the broker, except on sql

	// A test may change these. They apply to the next process or command.
	file      settings // without the key transport
	transport settings
	env       []string
	roundTrip roundTrip // to the broker

	scheme    string
	addresses []string // of the broker; see proxied
	processes []*process
}

func newWorld(t *testing.T, s scenario, b broker) *world {
	t.Helper()
	database := dialecttest.Postgres(t)
	w := &world{
		t: t, db: database.Open(t), database: database, cannot: s.cannot[b.name], broker: b.name, scheme: b.driver().Scheme(),
		prefix: fmt.Sprintf("s%08x-", rand.Uint32()),
	}
	if *distant {
		w.moveAway()
	}
	w.file = settings{
		"version": 1, "service": "shop",
		"databases": settings{"main": settings{"url": w.database.DSN}},
		"outboxes":  settings{"default": settings{"database": "main"}},
		"inbox":     settings{"database": "main"},
	}
	w.db.SetMaxIdleConns(2)
	w.configure(s.yaml)
	b.setUp(w)
	return w
}

// configure replaces top-level keys of the file. The value null removes a key.
func (w *world) configure(text string) {
	w.t.Helper()
	var more settings
	must(w.t, yaml.Unmarshal([]byte(text), &more))
	maps.Copy(w.file, more)
	maps.DeleteFunc(w.file, func(_ string, value any) bool { return value == nil })
}

// proxied returns what the file says for an address of the broker. Each process and each command gets
// its own proxy there.
func (w *world) proxied(address string) string {
	w.addresses = append(w.addresses, address)
	return "${env:" + addressVariable(len(w.addresses)-1) + "}"
}

func (w *world) proxiedURL(text string) string {
	u, err := url.Parse(text)
	must(w.t, err)
	return strings.Replace(text, u.Host, w.proxied(u.Host), 1)
}

func addressVariable(n int) string { return fmt.Sprint("TEST_ADDRESS_", n) }

// withQueues returns the transport's settings. On SQS without SNS they name the queue of each group in the file.
func (w *world) withQueues() settings {
	if w.broker != "SQS" || w.transport["sole_group"] != nil {
		return w.transport
	}
	queues := settings{}
	subscriptions, _ := w.file["subscriptions"].(settings)
	for name := range subscriptions {
		queues[name] = settings{}
	}
	watched, _ := w.file["watch"].([]any)
	for _, topic := range watched {
		queues[fmt.Sprint(topic, "/shop-watch")] = settings{}
	}
	configured, _ := w.transport["queues"].(settings)
	maps.Copy(queues, configured)
	transport := maps.Clone(w.transport)
	transport["queues"] = queues
	return transport
}

// program returns the test program with a new copy of the file, and the path of this copy.
func (w *world) program(addresses []string) (*exec.Cmd, string) {
	w.t.Helper()
	file := maps.Clone(w.file)
	if file["transport"] == nil {
		file["transport"] = settings{w.scheme: w.withQueues()}
	}
	text, err := yaml.Marshal(file)
	must(w.t, err)
	path := filepath.Join(w.t.TempDir(), "seambus.yaml")
	must(w.t, os.WriteFile(path, text, 0o600))
	cmd := exec.CommandContext(w.t.Context(), os.Args[0])
	// By default the race detector waits a second at each exit.
	cmd.Env = slices.Concat(os.Environ(), w.env, []string{"GORACE=atexit_sleep_ms=0 halt_on_error=1"})
	for n, address := range addresses {
		cmd.Env = append(cmd.Env, addressVariable(n)+"="+address)
	}
	return cmd, path
}

// command runs the command seambus with the file, and returns both outputs and the exit code.
func (w *world) command(args ...string) (out string, code int) {
	w.t.Helper()
	_, addresses := w.newProxies()
	cmd, path := w.program(addresses)
	cmd.Args = slices.Concat(cmd.Args, args, []string{"--config", path})
	cmd.Env = append(cmd.Env, commandVariable+"=1")
	text, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		must(w.t, err)
	}
	return string(text), cmd.ProcessState.ExitCode()
}

// mustCommand is like command, and fails the test unless the exit code is 0.
func (w *world) mustCommand(args ...string) string {
	w.t.Helper()
	out, code := w.command(args...)
	if code != 0 {
		w.t.Fatalf("seambus %s has exited with %d:\n%s", strings.Join(args, " "), code, out)
	}
	return out
}

// create creates the tables of Seambus, and what the file names on the broker.
func (w *world) create() {
	w.t.Helper()
	w.mustCommand("migrate", "up")
	if w.broker != pubSub { // the command refuses a Pub/Sub, and Redis needs nothing
		w.mustCommand("create")
	}
}

// record writes events into the outbox in one transaction. The relay of a process publishes them.
func (w *world) record(topic *event.Topic, events ...event.Event) {
	w.t.Helper()
	must(w.t, w.tryRecord(w.t.Context(), topic, events...))
}

// tryRecord is like record, and may run on any goroutine.
func (w *world) tryRecord(ctx context.Context, topic *event.Topic, events ...event.Event) error {
	unused := memory.New() // this outbox runs no relay
	defer unused.Close()
	box, err := outbox.New(w.db, unused)
	if err != nil {
		return err
	}
	return box.InTx(ctx, func(tx *sql.Tx) error { return box.Record(ctx, tx, topic, events...) })
}

func (w *world) exec(statement string, args ...any) {
	w.t.Helper()
	_, err := w.db.ExecContext(w.t.Context(), statement, args...)
	must(w.t, err)
}

// count returns the one number that a query selects.
func (w *world) count(query string, args ...any) (n int) {
	w.t.Helper()
	must(w.t, w.db.QueryRowContext(w.t.Context(), query, args...).Scan(&n))
	return n
}

// wantNoDeadLetter ends the test if the inbox has a dead letter.
func (w *world) wantNoDeadLetter() {
	w.t.Helper()
	if w.count(`SELECT count(*) FROM seambus_parked WHERE state = 'dead'`) > 0 {
		w.t.Fatalf("events are dead letters:\n%s", w.mustCommand("deadletter", "list"))
	}
}

// await is like await.That. It fails at once if a process has ended by itself.
func (w *world) await(what string, fact func() bool) {
	w.t.Helper()
	await.That(w.t, what, func() bool {
		for _, p := range w.processes {
			if p.watched && p.hasEnded() {
				w.t.Fatalf("never happened: %s: process %s has ended with %v", what, p.name, p.cmd.ProcessState)
			}
		}
		return fact()
	})
}

// awaitNoneLeft waits in steps. Most brokers take one event of a key in each round trip, so a distant one
// needs minutes for a key's backlog.
func (w *world) awaitNoneLeft(what string, left func() int) {
	w.t.Helper()
	for n := left(); n > 0; {
		n = max(n-50, 0)
		w.await(fmt.Sprintf("%s, until %d are left", what, n), func() bool { return left() <= n })
	}
}

func (w *world) awaitLog(p *process, text string) {
	w.t.Helper()
	w.await("process "+p.name+" logs: "+text, func() bool { return strings.Contains(p.logs(), text) })
}

// process is one process of the service. If the test fails, it prints the log.
type process struct {
	t       *testing.T
	name    string
	cmd     *exec.Cmd
	log     await.Buffer
	proxies []*dialecttest.Proxy
	ended   chan struct{}
	watched bool // world.await fails if the process ends

	database *dialecttest.Proxy // only after world.startWithOwnRoute
}

// start starts a process, and waits until /readyz has status 200.
func (w *world) start(name string) *process {
	w.t.Helper()
	p := w.launch(name)
	w.awaitReady(p)
	return p
}

// startWithOwnRoute is like start. The process reaches the database "main" through a proxy of its own.
func (w *world) startWithOwnRoute(name string) *process {
	w.t.Helper()
	behind, proxy := dialecttest.Behind(w.t, w.database)
	main := w.file["databases"].(settings)["main"].(settings)
	defer func(shared any) { main["url"] = shared }(main["url"])
	main["url"] = behind.DSN
	p := w.start(name)
	p.database = proxy
	return p
}

func (w *world) awaitReady(processes ...*process) {
	w.t.Helper()
	for _, p := range processes {
		p.watched = true
		w.await("process "+p.name+" is ready", func() bool { code, _ := p.readiness(); return code == http.StatusOK })
	}
}

// launch starts a process that may refuse to run; see process.wait.
func (w *world) launch(name string) *process {
	w.t.Helper()
	proxies, addresses := w.newProxies()
	p := &process{t: w.t, name: name, proxies: proxies, ended: make(chan struct{})}
	cmd, path := w.program(addresses)
	test, _, _ := strings.Cut(w.t.Name(), "/")
	cmd.Args = append(cmd.Args, "-test.run=^"+test+"$")
	cmd.Env = append(cmd.Env, processVariable+"="+name, brokerVariable+"="+w.broker, fileVariable+"="+path)
	cmd.Stdout, cmd.Stderr, p.cmd = &p.log, &p.log, cmd
	must(w.t, cmd.Start())
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // wait reads the exit code
	}()
	w.t.Cleanup(func() {
		<-p.ended // the end of the test's context kills the process
		if w.t.Failed() || strings.Contains(p.logs(), "DATA RACE") {
			w.t.Errorf("log of process %s:\n%s", name, p.logs())
		}
	})
	w.processes = append(w.processes, p)
	return p
}

// logs returns the output so far. Lines of the log have the format of slog.TextHandler.
func (p *process) logs() string { return p.log.String() }

// isNamedIn reports whether a command's output names the process, as host/pid.
func (p *process) isNamedIn(out string) bool {
	return regexp.MustCompile(fmt.Sprintf(`\w/%d\b`, p.cmd.Process.Pid)).MatchString(out)
}

var serving = regexp.MustCompile(`"serving HTTP".* address=(\S+)`)

// readiness returns the answer of /readyz.
func (p *process) readiness() (code int, body string) { return p.get(health.ReadyPath) }

// get returns the answer to a request, or the status 0 if the process does not answer.
func (p *process) get(path string) (code int, body string) {
	found := serving.FindStringSubmatch(p.logs())
	if found == nil {
		return 0, "the process does not serve yet"
	}
	code, body, err := call(http.MethodGet, "http://"+found[1]+path, "")
	if err != nil {
		return 0, err.Error()
	}
	return code, body
}

// cut ends the connections of this process to the broker, and refuses new ones until restore.
func (p *process) cut() {
	for _, proxy := range p.proxies {
		proxy.Cut()
	}
}

func (p *process) restore() {
	for _, proxy := range p.proxies {
		proxy.Restore()
	}
}

// stop sends SIGTERM to all processes, and fails the test unless each exits with 0.
func stop(processes ...*process) {
	for _, p := range processes {
		must(p.t, p.cmd.Process.Signal(syscall.SIGTERM))
	}
	for _, p := range processes {
		if code := p.wait(); code != 0 {
			p.t.Fatalf("process %s has exited with %d after SIGTERM", p.name, code)
		}
	}
}

func (p *process) kill() {
	p.t.Helper()
	must(p.t, p.cmd.Process.Kill())
	p.wait()
}

// wait returns the exit code when the process has ended.
func (p *process) wait() int {
	p.t.Helper()
	p.watched = false
	await.Receive(p.t, "process "+p.name+" ends", p.ended)
	return p.cmd.ProcessState.ExitCode()
}

func (p *process) hasEnded() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}
