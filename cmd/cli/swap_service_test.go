package cli

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/seambus/seambus/bus"
	"github.com/seambus/seambus/config"
	"github.com/seambus/seambus/event"
	"github.com/seambus/seambus/inbox"
	"github.com/seambus/seambus/internal/testkit/await"
	"github.com/seambus/seambus/internal/testkit/dialecttest"
)

// tally is the Nth event of its key. It has no version, so that the inbox cannot hide a wrong order.
type tally struct{ Key, N int }

func (tally) EventType() string      { return "tally" }
func (e tally) PartitionKey() string { return fmt.Sprint(e.Key) }

var tallyTopic = event.NewTopic("orders", tally{})

const (
	movingFile = "SEAMBUS_TEST_MOVING_SERVICE"
	movingKeys = 5
)

// TestMovingService is a producer or a consumer. It runs until its standard input ends.
func TestMovingService(t *testing.T) {
	if os.Getenv(movingFile) == "" {
		t.Skip("this is the process that other tests start")
	}
	cfg, err := (&configFlags{file: os.Getenv(movingFile)}).load(config.WithLogger(slog.New(slog.NewTextHandler(os.Stdout, nil))))
	succeeds(t, err)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	stack, err := config.Open(ctx, cfg)
	succeeds(t, err)
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	go func() {
		for range time.Tick(time.Second) {
			for _, p := range stack.Bus().Health(ctx) {
				fmt.Println("health:", p.Err)
			}
		}
	}()
	switch {
	case stack.Inbox() == nil:
		go countUp(ctx, stack)
	case cfg.Service == "labels":
		succeeds(t, registerLabels(stack))
	default:
		bus.Handle(stack.Bus(), tallyTopic, cfg.Service, noteEffect, bus.WithOnDead(bus.HoldKey))
	}
	succeeds(t, stack.Run(ctx))
	syscall.Exit(0) // the check for goroutines would find those above
}

// countUp records events. The lock on a key's counter orders its events across processes.
func countUp(ctx context.Context, stack *config.Stack) {
	box, turn := stack.Outbox("default"), 0
	for range time.Tick(100 * time.Millisecond) {
		turn++
		err := box.InTx(ctx, func(tx *sql.Tx) error {
			const next = `UPDATE keys SET n = n + 1 WHERE k = $1 % (SELECT count(*) FROM keys) AND NOT closed RETURNING k, n`
			var e tally
			if err := tx.QueryRow(next, turn).Scan(&e.Key, &e.N); err != nil {
				return err
			}
			return box.Record(ctx, tx, tallyTopic, e)
		})
		if err != nil && !errors.Is(err, sql.ErrNoRows) && ctx.Err() == nil {
			fmt.Println("record failed:", err)
		}
	}
}

func noteEffect(ctx context.Context, e tally) error {
	var closed bool
	err := inbox.Tx(ctx).QueryRow(`INSERT INTO effects (k, n) VALUES ($1, $2) RETURNING (SELECT closed FROM keys WHERE k = $1)`, e.Key, e.N).Scan(&closed)
	if closed {
		return event.Permanent(errors.New("the key is closed"))
	}
	return err
}

func succeeds(t testing.TB, err error) {
	if t.Helper(); err != nil {
		t.Fatal(err)
	}
}

// movingService is a service with its own database and its processes.
type movingService struct {
	t          *testing.T
	file, base string
	db         *sql.DB
	running    []*movingProcess
}

type movingProcess struct {
	*exec.Cmd
	input io.Closer
	log   await.Buffer
}

// newMovingService returns a producer if the name is shop. log is the database of the transport sql.
func newMovingService(t *testing.T, name, log string) *movingService {
	d := dialecttest.Postgres(t)
	s := &movingService{t: t, file: filepath.Join(t.TempDir(), name+".yaml"), db: d.Open(t)}
	s.base = fmt.Sprintf("version: 1\nservice: %s\ndatabases: {own: {url: %q, max_open: 8}, log: {url: %q, max_open: 6}}\n", name, d.DSN, log)
	switch name {
	case "shop":
		s.base += "outboxes: {default: {database: own, lease: 3s}}\n"
	case "labels":
		s.base += "outboxes: {default: {database: own}}\ninbox: {database: own}\n" +
			"subscriptions: {orders/labels: {}, orders/checkout: {}, checkout-deadlines/checkout: {}}\n"
	default:
		s.base += "inbox: {database: own}\nsubscriptions: {orders/" + name + ": {}}\n"
	}
	s.exec(`CREATE TABLE effects (seq serial, k int, n int)`)
	s.exec(fmt.Sprintf(`CREATE TABLE keys AS SELECT k, 0 AS n, false AS closed FROM generate_series(0, %d) k`, movingKeys-1))
	return s
}

func (s *movingService) exec(text string) {
	_, err := s.db.Exec(text)
	succeeds(s.t, err)
}

func (s *movingService) number(query string) (n int) {
	succeeds(s.t, s.db.QueryRow(query).Scan(&n))
	return n
}

func (s *movingService) configure(transports string) {
	succeeds(s.t, os.WriteFile(s.file, []byte(s.base+transports), 0o600))
}

// deploy starts a process with these transports, and then stops the earlier ones.
func (s *movingService) deploy(transports string) {
	s.t.Helper()
	for s.add(transports); len(s.running) > 1; {
		s.stop()
	}
}

// roll replaces the processes one after the other.
func (s *movingService) roll(transports string) {
	s.t.Helper()
	for range s.running {
		s.add(transports)
		s.stop()
	}
}

func (s *movingService) add(transports string) {
	s.t.Helper()
	s.configure(transports)
	p := &movingProcess{Cmd: exec.CommandContext(s.t.Context(), os.Args[0], "-test.run=^TestMovingService$")}
	p.Env, p.Stdout, p.Stderr = append(os.Environ(), movingFile+"="+s.file), &p.log, &p.log
	var err error
	p.input, err = p.StdinPipe()
	succeeds(s.t, errors.Join(err, p.Start()))
	s.t.Cleanup(func() {
		p.Wait()
		if log := p.log.String(); strings.Contains(log, "record failed") || strings.Contains(log, "DATA RACE") {
			s.t.Errorf("%s:\n%s", s.file, log)
		} else if s.t.Failed() {
			s.t.Logf("%s:\n%s", s.file, log[max(len(log)-1500, 0):])
		}
	})
	s.running = append(s.running, p)
	s.says("bus started")
}

// stop shuts the oldest process down.
func (s *movingService) stop() {
	s.t.Helper()
	succeeds(s.t, errors.Join(s.running[0].input.Close(), s.running[0].Wait()))
	s.running = s.running[1:]
}

// kill sends SIGKILL to the oldest process.
func (s *movingService) kill() {
	succeeds(s.t, s.running[0].Process.Kill())
	s.running = s.running[1:]
}

// says waits for a line of the newest process that matches a pattern.
func (s *movingService) says(pattern string) {
	s.t.Helper()
	line := regexp.MustCompile(pattern)
	await.That(s.t, s.file+" says "+pattern, func() bool { return line.MatchString(s.running[len(s.running)-1].log.String()) })
}
