package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/sqllog"
)

// This file has the services on which tests follow docs/operations. runbook_advice_test.go judges what the
// commands say after a step. The other files with this prefix have the steps.

// booked has the name "a2" if it is version 2 of key a.
type booked struct{ Name, ID string }

func (booked) EventType() string          { return "booked" }
func (e booked) EventID() string          { return e.ID }
func (e booked) PartitionKey() string     { return e.Name[:1] }
func (e booked) AggregateVersion() uint64 { return uint64(e.Name[1] - '0') }

// book gives the event an id like a generated one. The generator does not follow the clock of a bubble.
func book(name string) booked {
	return booked{name, fmt.Sprintf("%012x700080000000%08x", time.Now().UnixMilli(), crc32.ChecksumIEEE([]byte(name)))}
}

var bookings = event.NewTopic("orders", booked{}, reminded{})

// runbook has a shop, billing and a broker, each with a database, and the commands of a section of
// docs/operations.
type runbook struct {
	*testing.T
	dir      string
	virtual  bool     // the test runs in a synctest bubble
	commands []string // those of the section that have not run yet
	examples []string // pairs of a value in these commands and its replacement

	services []string
	files    map[string]map[string]string // the top-level keys of each service's file
	running  map[string][]*runbookProcess // by service, the oldest first
	ids      map[string]string            // by the name of the event
	log      await.Buffer

	calls   sync.Map // by key, what billing does before the effect: a func(context.Context) error
	endCall func()   // ends the long call

	middleware []message.HandlerMiddleware // of the groups that start later
}

type runbookProcess struct {
	*config.Stack
	stop func()
}

// newRunbook returns stopped services that have handled a1 and b1.
func newRunbook(t *testing.T, section string) *runbook {
	r := newServices(t, "sql://log?partitions=1&commit_interval=10ms")
	r.turnTo(section)
	r.publish("a1 b1")
	r.consume("a1 b1")
	return r
}

// newServices only writes the files.
func newServices(t *testing.T, broker string) *runbook {
	r := &runbook{
		T: t, dir: t.TempDir(), examples: []string{"shipping", "billing", "--key 41", "--key a"},
		files: map[string]map[string]string{}, running: map[string][]*runbookProcess{}, ids: map[string]string{},
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of the services:\n%s", r.log.String())
		} else {
			r.turnTo("no section")
		}
	})
	r.addService("shop", fmt.Sprintf("transport: %q", broker), "outboxes: {default: {database: main}}")
	r.addConsumer("billing")
	return r
}

func (r *runbook) addService(name string, lines ...string) {
	r.services = append(r.services, name)
	r.files[name] = map[string]string{"version": "1", "service": name}
	r.configure(name, fmt.Sprintf(`databases: {main: {url: "sqlite://%s"}, log: {url: "sqlite://%s"}}`, r.path(name+".db"), r.path("log.db")))
	r.configure(name, lines...)
}

func (r *runbook) addConsumer(name string) {
	r.addService(name, "transport: "+r.files["shop"]["transport"], "inbox: {database: main}", "subscriptions: {orders/"+name+": {}}")
}

// configure sets top-level keys in the files of services. A key without a value is removed.
func (r *runbook) configure(services string, lines ...string) {
	for name := range strings.FieldsSeq(services) {
		for _, line := range lines {
			key, value, _ := strings.Cut(line, ":")
			r.files[name][key] = strings.TrimSpace(value)
		}
		var text []byte
		for key, value := range r.files[name] {
			if value != "" {
				text = fmt.Appendf(text, "%s: %s\n", key, value)
			}
		}
		r.must(os.WriteFile(r.path(name+".yaml"), text, 0o600))
	}
}

func (r *runbook) path(name string) string { return filepath.Join(r.dir, name) }

func (r *runbook) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// start adds a process with the service's current file.
func (r *runbook) start(name string) {
	r.Helper()
	logger := slog.New(slog.NewTextHandler(&r.log, nil)).With("service", name)
	cfg, err := (&configFlags{file: r.path(name + ".yaml"), own: ownDrivers{secondLogDriver}}).load(config.WithLogger(logger))
	r.must(err)
	stack, err := config.Open(r.Context(), cfg)
	r.must(err)
	_, err = stack.DB("main").Exec(`CREATE TABLE IF NOT EXISTS effects (name text)`)
	r.must(err)
	for sub := range cfg.Subscriptions {
		r.subscribe(stack.Bus(), strings.TrimPrefix(sub, "orders/"))
	}
	for schedule := range cfg.Schedules {
		stack.Outbox("default").Every(schedule, "@every 2m", time.UTC, bookings, func(time.Time) event.Event { return reminded{} })
	}
	ctx, cancel := context.WithCancel(r.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := stack.Run(ctx); err != nil && !errors.Is(err, bus.ErrDrain) { // a stop interrupts the long call
			r.Errorf("%s: %v", name, err)
		}
	}()
	stop := func() { cancel(); <-ended }
	r.Cleanup(stop)
	r.running[name] = append(r.running[name], &runbookProcess{stack, stop})
	select {
	case <-stack.Bus().Ready():
	case <-ended:
		r.FailNow()
	}
}

// reminded is the event of a schedule.
type reminded struct{}

func (reminded) EventType() string    { return "reminded" }
func (reminded) PartitionKey() string { return "r" }

// subscribe adds a group. The group mail has no effects, and neither mail nor search ever fails.
func (r *runbook) subscribe(b *bus.Bus, group string) {
	first := func(ctx context.Context, e booked) (struct{}, error) {
		if call, ok := r.calls.Load(e.PartitionKey()); ok && group != "mail" && group != "search" {
			return struct{}{}, call.(func(context.Context) error)(ctx)
		}
		return struct{}{}, nil
	}
	store := func(ctx context.Context, e booked, _ struct{}) error {
		_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO effects SELECT ? WHERE ? <> 'mail'`, e.Name, group)
		return err
	}
	bus.Subscribe(b, bookings, group, bus.Call(first, store), bus.On(func(context.Context, reminded) error { return nil }), bus.WithMiddleware(r.middleware...))
}

// answer makes billing return err for the events of these keys. It may be nil.
func (r *runbook) answer(keys string, err error) {
	for key := range strings.FieldsSeq(keys) {
		r.calls.Store(key, func(context.Context) error { return err })
	}
}

// stop stops the oldest process of a service.
func (r *runbook) stop(name string) {
	r.running[name][0].stop()
	r.running[name] = r.running[name][1:]
}

// deploy replaces the process of each service.
func (r *runbook) deploy(services string) {
	r.Helper()
	for name := range strings.FieldsSeq(services) {
		r.stop(name)
		r.start(name)
	}
}

// awaitRow waits until a query gives the wanted text in the database of a running service.
func (r *runbook) awaitRow(name, query, want string) {
	r.Helper()
	await.Success(r, name+": "+query, func() error {
		var got string
		if err := r.running[name][0].DB("main").QueryRow(query).Scan(&got); err != nil || got != want {
			return fmt.Errorf("got %q, %v, want %q", got, err, want)
		}
		return nil
	})
}

func (r *runbook) record(names string) {
	r.Helper()
	box := r.running["shop"][0].Outbox("default")
	for name := range strings.FieldsSeq(names) {
		e := book(name)
		r.ids[name] = e.ID
		r.must(box.InTx(r.Context(), func(tx *sql.Tx) error { return box.Record(r.Context(), tx, bookings, e) }))
	}
}

// publish records events, and waits for the relay. A stopped shop runs only for this time.
func (r *runbook) publish(names string) {
	r.Helper()
	if len(r.running["shop"]) == 0 {
		r.start("shop")
		defer r.stop("shop")
	}
	r.record(names)
	r.awaitRow("shop", `SELECT count(*) FROM seambus_outbox WHERE state < 3`, "0")
}

const effectsInOrder = `SELECT group_concat(name, ' ' ORDER BY substr(name, 1, 1), rowid) FROM effects`

// consume waits until billing has exactly these effects, in this order for each key. A stopped billing runs
// only for this time.
func (r *runbook) consume(want string) {
	r.Helper()
	if len(r.running["billing"]) == 0 {
		r.start("billing")
		defer r.stop("billing")
		log := r.running["billing"][0].Transport().(*sqllog.Transport)
		await.That(r, "billing has caught up", func() bool {
			lag, err := log.Lag(r.Context(), "orders", "billing")
			return err == nil && lag == 0
		})
	}
	r.awaitRow("billing", effectsInOrder, want)
}

// backUp copies the database of a service. Stop the service before the restore.
func (r *runbook) backUp(name string) (restore func()) {
	r.exec(name, `VACUUM INTO '`+r.path("backup")+`'`)
	return func() {
		r.removeDatabase(name)
		r.must(os.Rename(r.path("backup"), r.path(name+".db")))
		r.example("2026-01-31T08:00:00Z", time.Now().Format(time.RFC3339Nano))
	}
}

func (r *runbook) removeDatabase(name string) {
	for _, suffix := range []string{"", "-wal", "-shm"} {
		os.Remove(r.path(name + ".db" + suffix))
	}
}

// runbookSections returns the text below each heading of docs/operations.
func runbookSections(t *testing.T) map[string]string {
	pages, err := filepath.Glob("../../docs/operations/*.md")
	succeeds(t, err)
	sections := map[string]string{}
	for _, name := range pages {
		page, err := os.ReadFile(name)
		succeeds(t, err)
		for section := range strings.SplitSeq(string(page), "\n#") {
			heading, text, _ := strings.Cut(strings.TrimLeft(section, "# "), "\n")
			sections[heading] = text
		}
	}
	return sections
}

var documentedCommand = regexp.MustCompile(`(?m)^ {4,}(?:\$ )?seambus (.+)`)

// turnTo begins a section. The test must run each command that stands there on a line of its own.
func (r *runbook) turnTo(section string) {
	r.Helper()
	if len(r.commands) > 0 {
		r.Fatalf("not run: %q", r.commands)
	}
	for _, found := range documentedCommand.FindAllStringSubmatch(runbookSections(r.T)[section], -1) {
		r.commands = append(r.commands, found[1])
	}
}

// example replaces a value in the following commands of the manual.
func (r *runbook) example(documented, actual string) {
	r.examples = append([]string{documented, actual}, r.examples...)
}

// take returns the section's next command.
func (r *runbook) take() string {
	line := r.commands[0]
	r.commands = r.commands[1:]
	return strings.NewReplacer(r.examples...).Replace(strings.ReplaceAll(line, `"`, "'"))
}

// next runs the section's next command.
func (r *runbook) next(code int, wants ...string) string {
	r.Helper()
	return r.run(r.take(), code, wants...)
}

func (r *runbook) run(line string, code int, wants ...string) string {
	r.Helper()
	got, out, errOut := r.call(line)
	r.Logf("seambus %s\n%s%s", line, out, errOut)
	if got != code {
		r.Fatalf("exit code is %d, want %d", got, code)
	}
	wantText(r.T, out+errOut, wants...)
	return out + errOut
}

func (r *runbook) call(line string) (code int, out, errOut string) {
	if !r.virtual {
		return call(r.T, r.args(line)...) // it allows for a slow machine
	}
	var o, e strings.Builder
	code = run(r.Context(), r.args(line), &o, &e, secondLogDriver)
	return code, o.String(), e.String()
}

func (r *runbook) args(line string) []string {
	args := words(line)
	for i := range args {
		if strings.HasSuffix(args[i], ".yaml") {
			args[i] = r.path(args[i])
		}
	}
	return args
}
