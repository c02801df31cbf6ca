package cli

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/transport/sqllog"
)

// booked has the name "a2" if it is version 2 of key a.
type booked struct{ Name string }

func (booked) EventType() string          { return "booked" }
func (e booked) PartitionKey() string     { return e.Name[:1] }
func (e booked) AggregateVersion() uint64 { return uint64(e.Name[1] - '0') }

var bookings = event.NewTopic("orders", booked{})

// runbook has a shop, billing and a broker, each with a file, and the commands of a section of
// docs/operations/restore.md.
type runbook struct {
	*testing.T
	dir      string
	commands []string
	restored time.Time
}

func newRunbook(t *testing.T, section string) *runbook {
	r := &runbook{T: t, dir: t.TempDir()}
	page, err := os.ReadFile("../../docs/operations/restore.md")
	r.must(err)
	_, text, _ := strings.Cut(string(page), "# "+section+"\n")
	text, _, _ = strings.Cut(text, "\n#")
	for line := range strings.Lines(text) {
		if command, ok := strings.CutPrefix(strings.TrimSpace(line), "$ seambus "); ok {
			r.commands = append(r.commands, command)
		}
	}
	t.Cleanup(func() {
		if len(r.commands) > 0 {
			t.Errorf("not run: %q", r.commands)
		}
	})
	for name, part := range map[string]string{"shop": "outboxes: {default: {database: main}}", "billing": "inbox: {database: main}"} {
		r.must(os.WriteFile(r.path(name+".yaml"), fmt.Appendf(nil, `version: 1
service: %s
transport: sql://log?partitions=1&commit_interval=10ms
databases: {main: {url: "sqlite://%s"}, log: {url: "sqlite://%s"}}
%s
`, name, r.path(name+".db"), r.path("log.db"), part), 0o600))
	}
	r.publish("a1 b1")
	r.consume("a1 b1")
	return r
}

func (r *runbook) path(name string) string { return filepath.Join(r.dir, name) }

func (r *runbook) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// serve runs a service until a query gives the wanted text, and billing until it has caught up.
func (r *runbook) serve(name string, prepare func(*config.Stack), query, want string) {
	r.Helper()
	cfg, err := config.Load(r.path(name+".yaml"), config.WithDrivers(sqllog.Driver), config.WithLogger(slog.New(slog.DiscardHandler)))
	r.must(err)
	stack, err := config.Open(r.Context(), cfg)
	r.must(err)
	prepare(stack)
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan error, 1)
	go func() { done <- stack.Run(ctx) }()
	defer func() { cancel(); r.must(<-done) }()
	<-stack.Bus().Ready()
	await.Success(r, name+" is done", func() error {
		var got string
		if err := stack.DB("main").QueryRow(query).Scan(&got); err != nil || got != want {
			return fmt.Errorf("got %q, %v, want %q", got, err, want)
		}
		if lag, err := stack.Transport().(*sqllog.Transport).Lag(r.Context(), "orders", name); err != nil || lag > 0 {
			return fmt.Errorf("lag is %d, %v", lag, err)
		}
		return nil
	})
}

func (r *runbook) publish(names string) {
	r.Helper()
	r.serve("shop", func(s *config.Stack) {
		box := s.Outbox("default")
		for name := range strings.FieldsSeq(names) {
			r.must(box.InTx(r.Context(), func(tx *sql.Tx) error { return box.Record(r.Context(), tx, bookings, booked{name}) }))
		}
	}, `SELECT count(*) FROM seambus_outbox WHERE state < 3`, "0")
}

// consume runs billing until it has exactly these effects, in this order for each key.
func (r *runbook) consume(want string) {
	r.Helper()
	r.serve("billing", func(s *config.Stack) {
		_, err := s.DB("main").Exec(`CREATE TABLE IF NOT EXISTS effects (name text)`)
		r.must(err)
		bus.Handle(s.Bus(), bookings, "billing", func(ctx context.Context, e booked) error {
			_, err := inbox.Tx(ctx).ExecContext(ctx, `INSERT INTO effects VALUES (?)`, e.Name)
			return err
		})
	}, `SELECT group_concat(name, ' ' ORDER BY substr(name, 1, 1), rowid) FROM effects`, want)
}

func (r *runbook) backUp(name string) (restore func()) {
	file := r.path(name + ".db")
	db, err := sql.Open("sqlite", file+"?_pragma=busy_timeout(60000)")
	r.must(err)
	defer db.Close()
	_, err = db.Exec(`VACUUM INTO ?`, r.path("backup"))
	r.must(err)
	return func() {
		os.Remove(file + "-wal")
		os.Remove(file + "-shm")
		r.must(os.Rename(r.path("backup"), file))
		r.restored = time.Now()
	}
}

func (r *runbook) args(line string) []string {
	args := words(strings.ReplaceAll(line, "2026-01-31T08:00:00Z", r.restored.Format(time.RFC3339Nano)))
	for i := range args {
		if strings.HasSuffix(args[i], ".yaml") {
			args[i] = r.path(args[i])
		}
	}
	return args
}

func (r *runbook) run(line string, code int, wants ...string) {
	r.Helper()
	got, out, errOut := call(r.T, r.args(line)...)
	r.Logf("seambus %s\n%s%s", line, out, errOut)
	if got != code {
		r.Fatalf("exit code is %d, want %d", got, code)
	}
	wantText(r.T, out+errOut, wants...)
}

// next runs the section's next command.
func (r *runbook) next(code int, wants ...string) {
	r.Helper()
	r.run(r.commands[0], code, wants...)
	r.commands = r.commands[1:]
}

func TestRunbookForARestoredConsumer(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "A consumer's database was restored")
	restore := r.backUp("billing")
	r.publish("a2 a3 b2")
	r.consume("a1 a2 a3 b1 b2")
	restore()
	r.publish("a4")
	r.run("metrics --config shop.yaml --config billing.yaml --verify-every 10m", exitOK,
		`seambus_verify_missing_events{group="billing",topic="orders"} 3`, "seambus_verify_unknown 0", `problem="missing"`)
	r.run("status --config shop.yaml --config billing.yaml", exitWrong, "Losses were not checked")
	r.run("metrics --config billing.yaml --verify-every 10m", exitOK, "seambus_verify_unknown 1", `problem="unverified"`)
	r.run("metrics --config billing.yaml --verify-every 10m --verify-since 1m", exitUsage, "at least twice")
	r.next(exitBroken, "would repair 3")
	r.next(exitOK, "billing  repaired", "were lost, and are now stored", "repaired 3", "until the status is complete")
	r.consume("a1 a2 a3 a4 b1 b2")
	r.next(exitOK, "complete")
}

func TestRunbookForARestoredProducer(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "A producer's database was restored")
	restore := r.backUp("shop")
	r.publish("a2 a3")
	r.consume("a1 a2 a3 b1")
	restore()
	r.publish("a2again")
	r.consume("a1 a2 a3 b1")
	r.next(exitBroken, `"orphans": 2`, `"stale": 1`, `"missing": 0`, `"key": "a"`)
	r.next(exitBroken, "orphans")
	r.next(exitOK, "version 2 came after version 3")
	r.next(exitOK)
	r.consume("a1 a2 a3 a2again b1")
	r.next(exitOK, "complete")
}

func TestARepairThatLeavesOrphansSaysThatItSucceeded(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "no section")
	restore := r.backUp("billing")
	r.publish("a2")
	r.consume("a1 a2 b1")
	restore()
	restore = r.backUp("shop")
	r.publish("b2")
	r.consume("a1 b1 b2")
	restore()
	const both = "verify --config shop.yaml --config billing.yaml"
	r.run(both+" --repair --by ada --why restored", exitBroken,
		"billing  orphans", "the repair succeeded (events given to groups: 1), but", "(orphans): 1", "the same ids, so groups drop the copies")
	r.run(both, exitBroken, "billing  orphans", "seambus: groups have handled", "--since")
	r.run(both+" --json", exitBroken, `"status": "missing"`)
}

func TestRunbookForAFailover(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "A failover has lost commits")
	failOver := r.backUp("billing")
	r.publish("a2 b2")
	r.consume("a1 a2 b1 b2")
	failOver()
	r.publish("a3")
	r.consume("a1 a3 b1")
	r.next(exitBroken, "billing  missing", "repaired 1", `key "a"  booked  (the group has a later event`, "add --out-of-order",
		"cannot be repaired in order:\n", "(the group has a later event of this key)\norders/billing: repaired 1")
	r.next(exitOK, "repaired 1")
	r.consume("a1 a3 a2 b1 b2")
}

func TestRunbookForALostBroker(t *testing.T) {
	t.Parallel()
	r := newRunbook(t, "The broker has lost its data")
	r.publish("a2 b2")
	for _, suffix := range []string{"", "-wal", "-shm"} {
		os.Remove(r.path("log.db" + suffix))
	}
	r.run("verify --config shop.yaml --config billing.yaml", exitUnknown, "the broker cannot be asked")
	r.publish("a3")
	r.run("verify --config shop.yaml --config billing.yaml --ids 1", exitBroken, "and 1 more; list them with --ids 2")
	r.next(exitOK, "repaired 2")
	r.consume("a1 a2 a3 b1 b2")
	r.next(exitOK, "complete")
	r.run("verify --config shop.yaml", exitUnknown, "no group of these services reads topic orders")
	r.run("verify --config billing.yaml", exitUnknown, "also name the service that publishes it")
}

func TestVerifyReportsAllWrongFlags(t *testing.T) {
	t.Parallel()
	r := &runbook{T: t}
	r.run("verify --since -1h --ids -1 --topic '' --dry-run --retired a", exitUsage, "--retired is", "--config FILE", "in the past", "--ids is -1", "is empty", "need --repair")
	r.run("verify --config a.yaml --repair", exitUsage, "--by and --why")
	r.run("verify --config a.yaml --config b.yaml", exitUsage, "a.yaml", "b.yaml")
}
